/* replica/ctl/cmd/cluster/merge/common_origin.h: Recognizes two clusters that have the same cluster id.
 *
 * That happens when a machine founds a cluster after it was reset to an early image, or after it was
 * removed. They never unite on their own (founding.h). In a join, the node keeps its log, and
 * replication unites their data. The only exception is a third machine's data that both have taken
 * in: each has written that in blocks of its own, so it would count twice. */
#ifndef REPLICA_CTL_CMD_CLUSTER_MERGE_COMMON_ORIGIN_H
#define REPLICA_CTL_CMD_CLUSTER_MERGE_COMMON_ORIGIN_H
#include "replica/ctl/lib/ctl.h"

enum common_origin {
    ORIGIN_SEPARATE,
    ORIGIN_COMMON,
    ORIGIN_COMMON_JOIN, /* the exception */
};

/* Compares the local node with the cluster that ctl_cluster_fetch_inventory() has described. */
enum common_origin common_origin_find(struct ctl *ctl, const json_t *status,
                                      const json_t *inventory, const json_t *prefixes);

#endif
