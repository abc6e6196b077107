#include "replica/core/name_kinds.h"

#include <string.h>

#include "replica/core/entries/key_counts_by_name.h"
#include "replica/core/internal.h"
#include "replica/core/limits/limit_index.h"
#include "replica/core/quotas/quota_internal.h"
#include "replica/core/request_key.h"
#include "replica/core/televote_hooks.h"

/* Number of voters to examine. They are sorted by a hash, so this is a random sample. */
enum { VOTER_SAMPLE = 1024 };

/* In the next three functions, `plain` is a request with the name and without a key. */
static unsigned quota_kinds(const struct core *core, const struct msg_request *plain)
{
    const struct quota_index *index = quotas_index(core);
    const struct quota_name *name =
        quota_index_find_name(index, plain->name, plain->name_len);
    struct quota_key key;

    if (name == NULL)
        return 0;
    key = quota_key_of(plain, &plain->id);
    if (quota_index_find(index, key.bytes, key.prefix_len) != NULL)
        return name->quotas > 1 ? NAME_ANY_QUOTA : NAME_QUOTA;
    return name->quotas > 0 || name->keyed ? NAME_KEYED_QUOTA : NAME_QUOTA;
}

static unsigned limit_kinds(const struct core *core, const struct msg_request *plain)
{
    const struct limit_name *name = limit_index_find_name(
        limit_index_of(core_component_state(core, COMPONENT_LIMITS)), LEASE_SLOT,
        plain->name, plain->name_len);

    if (name == NULL)
        return 0;
    return name->keyed ? NAME_KEYED_LIMIT : NAME_LIMIT;
}

static unsigned note_kinds(const struct core *core, const struct msg_request *plain)
{
    const struct key_counts *counts =
        ordered_map_key_counts(core_component_state(core, COMPONENT_NOTES));
    char prefix[NAME_MAX_BYTES + 1] = "";

    memcpy(prefix, plain->name, plain->name_len);
    return (notes_component.has_key(core, plain, false) ? NAME_NOTE : 0) |
           (key_counts_of(counts, prefix, (uint8_t)(plain->name_len + 1)) > 0
                ? NAME_KEYED_NOTE
                : 0);
}

unsigned core_name_kinds(const struct core *core, const char *name, uint8_t len)
{
    struct msg_request plain = {.verb = VERB_RECALL, .name_len = len};
    unsigned kinds;

    memcpy(plain.name, name, len);
    kinds =
        quota_kinds(core, &plain) | limit_kinds(core, &plain) | note_kinds(core, &plain);
    if (counters_find(core_counters(core), name, len) != NULL)
        kinds |= NAME_COUNTER;
    if (kinds == 0 && core_has_voters(core) &&
        core_vote_in_sample(core, name, len, VOTER_SAMPLE))
        kinds = NAME_VOTE;
    return kinds;
}

unsigned core_name_periods(const struct core *core, const char *name, uint8_t len)
{
    const struct quota_name *quota = quota_index_find_name(quotas_index(core), name, len);

    return quota != NULL ? quota->periods : 0;
}

/* Returns the enum name_period that the request gives with for= or per=, or 0. */
static unsigned wanted_period(const struct msg_request *request)
{
    if (request->per >= PER_HOUR && request->per <= PER_MONTH)
        return (unsigned)NAME_PERIOD_CALENDAR << (request->per - PER_HOUR);
    return request->for_ms > 0 ? NAME_PERIOD_DURATION : 0;
}

/* Returns true if the request's own key has slots. A limit may be used both with and
 * without keys, but the index records only the form of its latest request. */
static bool has_slots(const struct core *core, const struct msg_request *request)
{
    struct request_key key;

    return limits_component.has_key(
        core, request_key_resolve(core, &limits_component, request, &key), false);
}

/* Returns the kinds that the request applies to, or 0 if it needs no check. A request
 * that creates what it names always takes effect. */
static unsigned wanted_kinds(const struct core *core, const struct msg_request *request)
{
    switch (request->verb) {
    case VERB_GET:
        return NAME_ANY_QUOTA | (msg_names_quota(request) ? 0 : NAME_COUNTER);
    case VERB_RECALL:
    case VERB_FORGET:
        return request->per == PER_ANY ? NAME_ANY_QUOTA : NAME_ANY_NOTE;
    case VERB_LIMIT:
    case VERB_FREE:
        return request->max > 0 || has_slots(core, request) ? 0 : NAME_ANY_LIMIT;
    default:
        return 0;
    }
}

void core_check_name_kind(const struct core *core, const struct msg_request *request)
{
    unsigned wanted;

    if (request->verb == VERB_COUNT || !name_valid(request->name, request->name_len))
        return;
    wanted =
        wanted_kinds(core, request) & (request->of.len > 0 ? NAME_KEYED : NAME_UNKEYED);
    if (wanted != 0)
        name_kind_warn(request->name, request->name_len, verb_specs[request->verb].name,
                       wanted, core_name_kinds(core, request->name, request->name_len));
    if (request->verb == VERB_GET)
        name_period_warn(request->name, request->name_len, "get", wanted_period(request),
                         core_name_periods(core, request->name, request->name_len));
}
