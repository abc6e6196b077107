#include "replica/ctl/cmd/cluster/merge/common_origin.h"

#include <string.h>

#include "replica/ctl/cmd/cluster/merge/added_positions.h"

static bool has_joined(const json_t *cluster, const char *stream)
{
    return json_object_get(json_object_get(cluster, "joined"), stream) != NULL;
}

enum common_origin common_origin_find(struct ctl *ctl, const json_t *status,
                                      const json_t *inventory, const json_t *prefixes)
{
    json_auto_t *added = NULL;

    if (strcmp(json_get_text(status, "cluster", "none"),
               json_get_text(inventory, "cluster", "")) != 0)
        return ORIGIN_SEPARATE;
    added = json_object();
    if (added_positions_of_records(ctl, added) != CTL_OK)
        return ORIGIN_COMMON_JOIN;
    for (void *at = json_object_iter(added); at != NULL;
         at = json_object_iter_next(added, at))
        if (has_joined(inventory, json_object_iter_key(at)) ||
            has_joined(prefixes, json_object_iter_key(at)))
            return ORIGIN_COMMON_JOIN;
    return ORIGIN_COMMON;
}
