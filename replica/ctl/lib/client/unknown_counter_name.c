#include "replica/ctl/lib/client/unknown_counter_name.h"

#include <stdio.h>
#include <string.h>

#include "common/text/nearest.h"
#include "replica/output/json_get.h"

enum { TIMEOUT_MS = 1000 };

/* Sends `request` and returns the "counters" array of the response, or NULL on failure.
 * The caller frees *response. */
static const json_t *request_counters(struct ctl_node *node, json_t *request,
                                      json_t **response)
{
    if (ctl_node_try_request(node, request, TIMEOUT_MS, response) != ERR_OK)
        *response = NULL;
    return json_object_get(*response, "counters");
}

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
    json_t *response;
    const json_t *list = request_counters(node, json_pack("{s:s}", "do", "counters"),
                                          &response),
                 *counter;
    struct nearest near = nearest_to(name);
    size_t i;

    json_array_foreach(list, i, counter)
        nearest_try(&near, json_get_text(counter, "name", ""));
    if (near.best != NULL && !is_among(near.best, excluded, count))
        snprintf(result->suggestion, sizeof result->suggestion, "%s", near.best);
    json_decref(response);
}

struct unknown_name unknown_name_check(struct ctl_node *node, const char *name)
{
    return unknown_name_check_excluding(node, name, NULL, 0);
}

struct unknown_name unknown_name_check_excluding(struct ctl_node *node, const char *name,
                                                 char *const *excluded, int count)
{
    struct unknown_name result = {.is_new = false};
    json_t *response;
    const json_t *list = request_counters(
        node, json_pack("{s:s, s:[s], s:b}", "do", "counters", "names", name, "all", 1),
        &response);

    result.is_new = json_is_array(list) && json_array_size(list) == 0;
    json_decref(response);
    if (result.is_new)
        find_suggestion(node, name, excluded, count, &result);
    return result;
}
