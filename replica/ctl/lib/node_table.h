/* replica/ctl/lib/node_table.h: Prints the lists of tallyctl peers and tallyctl cluster. */
#ifndef REPLICA_CTL_LIB_NODE_TABLE_H
#define REPLICA_CTL_LIB_NODE_TABLE_H
#include "replica/ctl/lib/ctl.h"

/* Prints the nodes that match `pattern`, or all if it is NULL. JSON shows each node as it
 * is; other formats show the new object that `describe` returns for it.
 * Errors: CTL_FAILED  no node matches the pattern; this has been reported */
enum ctl_exit node_table_print(const struct ctl *ctl, const struct table_layout *layout,
                               const json_t *nodes, const char *pattern,
                               json_t *(*describe)(const json_t *node));

#endif
