#include "replica/ctl/lib/client/unknown_name.h"

#include <stdio.h>

#include "common/text/nearest.h"
#include "replica/output/json_get.h"

enum { WAIT_MS = 1000 };

/* Returns the counters of the answer, or NULL. *reply is to be freed. */
static const json_t *ask(struct ctl_node *node, json_t *request, json_t **reply)
{
    if (ctl_try(node, request, WAIT_MS, reply) != ERR_OK)
        *reply = NULL;
    return json_object_get(*reply, "counters");
}

/* Among the first thousand, which is all that the node gives at once. */
static void find_meant(struct ctl_node *node, const char *name,
                       struct unknown_name *found)
{
    json_t *reply;
    const json_t *list = ask(node, json_pack("{s:s}", "do", "counters"), &reply),
                 *counter;
    struct nearest near = nearest_to(name);
    size_t i;

    json_array_foreach(list, i, counter)
        nearest_try(&near, json_get_text(counter, "name", ""));
    if (near.best != NULL)
        snprintf(found->meant, sizeof found->meant, "%s", near.best);
    json_decref(reply);
}

struct unknown_name unknown_name_look(struct ctl_node *node, const char *name)
{
    struct unknown_name found = {.is_new = false};
    json_t *reply;
    const json_t *list = ask(
        node, json_pack("{s:s, s:[s], s:b}", "do", "counters", "names", name, "all", 1),
        &reply);

    found.is_new = json_is_array(list) && json_array_size(list) == 0;
    json_decref(reply);
    if (found.is_new)
        find_meant(node, name, &found);
    return found;
}
