#include "server/api/today_cache.h"

#include <stdlib.h>

#include "common/base/minmax.h"
#include "replica/output/json_get.h"
#include "server/history/rights.h"

enum {
    /* A summary lasts this many times as long as it took, within the two bounds. */
    LIFETIME_FACTOR = 100,
    LIFETIME_MIN_MS = 15000,
    LIFETIME_MAX_MS = 300000,
    /* A request that has waited for the summary is older than it by at most this much. Any
     * earlier time means that the clock was set back. */
    WAIT_MAX_MS = 60000,
    LIMITS_MAX = 200,
    COUNTERS_MAX = 20,
};

bool today_cache_is_current(const struct today_cache *cache, const json_t *node)
{
    const uint64_t now_ms = json_get_unsigned(node, "time_ms");

    return cache->summary != NULL && now_ms + WAIT_MAX_MS >= cache->since_ms &&
           now_ms < cache->until_ms;
}

bool today_cache_store(struct today_cache *cache, const char *response, uint64_t took_ms)
{
    json_t *summary = json_loads(response, 0, NULL);
    const json_t *hours = json_object_get(summary, "intervals");
    const json_t *hour_end = json_array_get(hours, json_array_size(hours) - 1);

    if (summary == NULL)
        return false;
    json_decref(cache->summary);
    cache->summary = summary;
    cache->since_ms = json_get_unsigned(summary, "until_ms");
    /* The day ends with one of its hours. */
    cache->until_ms = min_u64(
        cache->since_ms +
            min_u64(max_u64(LIFETIME_FACTOR * took_ms, LIFETIME_MIN_MS), LIFETIME_MAX_MS),
        (uint64_t)json_integer_value(hour_end));
    return true;
}

/* Replaces a list of the response by its first `max` items that the client may see. */
static bool filter(json_t *response, const char *member, const struct conf_tokens *rights,
                   size_t max)
{
    const json_t *all = json_object_get(response, member);
    json_t *visible = json_array();
    bool ok = true;

    for (size_t i = 0; ok && i < json_array_size(all) && json_array_size(visible) < max;
         i++) {
        const json_t *name = json_object_get(json_array_get(all, i), "name");

        if (json_is_string(name) && history_rights_allow(rights, json_string_value(name),
                                                         json_string_length(name)))
            ok = json_array_append(visible, json_array_get(all, i)) == 0;
    }
    return json_object_set_new(response, member, visible) == 0 && ok;
}

json_t *today_cache_response(const struct today_cache *cache, const json_t *node)
{
    struct conf_tokens *rights = calloc(1, sizeof *rights);
    json_t *response;

    if (rights == NULL)
        return NULL;
    history_rights_load(rights, node);
    response = json_copy(cache->summary);
    if (!filter(response, "limits", rights, LIMITS_MAX) ||
        !filter(response, "counters", rights, COUNTERS_MAX)) {
        json_decref(response);
        response = NULL;
    }
    free(rights);
    return response;
}
