/* replica/ctl/cmd/cluster/merge/join_warnings.h: Warns of what a join sets aside, and of nodes that differ. */
#ifndef REPLICA_CTL_CMD_CLUSTER_MERGE_JOIN_WARNINGS_H
#define REPLICA_CTL_CMD_CLUSTER_MERGE_JOIN_WARNINGS_H
#include "replica/ctl/lib/ctl.h"

/* Names the node's prepaid credit, locks, allowances and open stays, which --add and --drop
 * do not carry over. */
void ctl_cluster_warn_of_losses(struct ctl *ctl);
/* Warns if the nodes differ in their country or time zone. */
void ctl_cluster_warn_of_settings(const json_t *status);

#endif
