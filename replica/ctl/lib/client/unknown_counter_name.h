/* replica/ctl/lib/client/unknown_counter_name.h: Detects a counter name that has never been used,
 * and may therefore be a typo, and suggests a similar existing one. */
#ifndef REPLICA_CTL_LIB_CLIENT_UNKNOWN_COUNTER_NAME_H
#define REPLICA_CTL_LIB_CLIENT_UNKNOWN_COUNTER_NAME_H
#include <stdbool.h>

#include "common/text/name.h"
#include "replica/ctl/lib/node_client.h"

struct unknown_name {
    /* no such counter exists; false if the node did not respond within a second */
    bool is_new;
    /* an existing counter with a similar name; "" if there is none */
    char suggestion[NAME_MAX_BYTES + 1];
    char hint[NAME_MAX_BYTES + 32]; /* ": did you mean SUGGESTION?", or "" */
};

/* Checks whether a running node has a counter called `name`. A retired counter (one
 * hidden from listings) counts as existing. */
struct unknown_name unknown_name_check(struct ctl_node *node, const char *name);
/* Like unknown_name_check(), but suggests none of the `count` names in `excluded`. */
struct unknown_name unknown_name_check_excluding(struct ctl_node *node, const char *name,
                                                 char *const *excluded, int count);

#endif
