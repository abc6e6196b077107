#include "replica/ctl/lib/client/unknown_counter_name.h"

#include <stdio.h>
#include <string.h>

#include "common/text/nearest.h"
#include "replica/output/json_get.h"

enum { TIMEOUT_MS = 1000 };

static bool is_among(const char *name, char *const *names, int count)
{
    for (int i = 0; i < count; i++)
        if (strcmp(name, names[i]) == 0)
            return true;
    return false;
}

/* Suggests an existing counter with a similar name. Only the first page of counters (a
 * thousand) is searched. */
static void find_suggestion(struct ctl_node *node, const char *name,
                            char *const *excluded, int count, struct unknown_name *result)
{
    json_auto_t *response = NULL;
    struct nearest near = nearest_to(name);
    const json_t *counter;
    size_t i;

    (void)ctl_node_try_request(node, ctl_plain_request("counters"), TIMEOUT_MS,
                               &response);
    json_array_foreach(json_object_get(response, "counters"), i, counter)
        nearest_try(&near, json_get_text(counter, "name", ""));
    if (near.best == NULL || is_among(near.best, excluded, count))
        return;
    snprintf(result->suggestion, sizeof result->suggestion, "%s", near.best);
    snprintf(result->hint, sizeof result->hint, ": did you mean %s?", result->suggestion);
}

struct unknown_name unknown_name_check(struct ctl_node *node, const char *name)
{
    return unknown_name_check_excluding(node, name, NULL, 0);
}

struct unknown_name unknown_name_check_excluding(struct ctl_node *node, const char *name,
                                                 char *const *excluded, int count)
{
    struct unknown_name result = {.is_new = false};
    json_auto_t *response = NULL;
    const json_t *list;

    (void)ctl_node_try_request(
        node, json_pack("{s:s, s:[s], s:b}", "do", "counters", "names", name, "all", 1),
        TIMEOUT_MS, &response);
    list = json_object_get(response, "counters");
    result.is_new = json_is_array(list) && json_array_size(list) == 0;
    if (result.is_new)
        find_suggestion(node, name, excluded, count, &result);
    return result;
}
