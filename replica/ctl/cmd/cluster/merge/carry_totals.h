/* replica/ctl/cmd/cluster/merge/carry_totals.h: Carries what a node counted before it joined into the cluster. */
#ifndef REPLICA_CTL_CMD_CLUSTER_MERGE_CARRY_TOTALS_H
#define REPLICA_CTL_CMD_CLUSTER_MERGE_CARRY_TOTALS_H
#include "replica/ctl/lib/ctl.h"

struct merge_counts {
    uint64_t notes, totals,
        entries;          /* of the whole merge; the entries are those of bills */
    uint64_t differences; /* the notes that this run has named */
};
struct ctl_cluster_totals {
    uint64_t counters;
    int64_t sum; /* sum of the counters' totals; INT64_MAX on overflow */
    /* This run has completed a merge; it has found that the cluster had merged the log. */
    bool has_merged, was_merged;
    bool has_left_counters; /* They may have been added already, which it has reported. */
    struct merge_counts merged;
};
enum ctl_exit ctl_cluster_sum_totals(struct ctl *ctl, struct ctl_cluster_totals *totals);
/* Adds to the cluster's totals those that the node counted before `cluster join --add`,
 * from its former logs (cluster/join.h), except for what the cluster has
 * already (added_positions.h). After --merge, it also merges them (merge.h). Safe to run
 * again after an interruption. */
enum ctl_exit ctl_cluster_add_totals(struct ctl *ctl, const json_t *status,
                                     struct ctl_cluster_totals *added);

#endif
