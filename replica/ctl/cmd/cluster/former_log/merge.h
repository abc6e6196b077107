/* replica/ctl/cmd/cluster/former_log/merge.h: Brings the notes, quotas and bills of a former log into the
 * cluster, or declares that they stay behind. Every function prints its own errors, and the whole
 * sequence can be repeated after an interruption at any point.
 *
 * Totals and deleted notes cannot be split by block, so of all logs that share a history, at most
 * one is merged. That one records a claim under the id of its former cluster. */
#ifndef REPLICA_CTL_CMD_CLUSTER_FORMER_LOG_MERGE_H
#define REPLICA_CTL_CMD_CLUSTER_FORMER_LOG_MERGE_H
#include "replica/ctl/cmd/cluster/former_log/carry_totals.h"
#include "replica/ctl/cmd/cluster/former_log/merge_writer.h"

enum merge_plan {
    MERGE_PLAN_MERGE,
    MERGE_PLAN_ADD,  /* Only the counters come along. */
    MERGE_PLAN_DROP, /* The user has called off a merge with --drop. */
    /* A merge is wanted, but the cluster has part of this history already. */
    MERGE_PLAN_OVERLAP,
    MERGE_PLAN_DONE, /* It has all of it, from an earlier merge. */
};

/* Zero-initialize it, and set `ctl` and the writer's first members. */
struct merge {
    struct ctl *ctl;
    enum merge_plan plan;
    char claim[PHONE_NOTE_SIZE]; /* "" if there is none */
    struct merge_counts counts;
    bool awaits_decision; /* about phones that both sides have */
    struct merge_writer writer;
};

/* Call these in order. The first two need the lock and the positions of added_positions.h.
 * `locked` is false if the cluster cannot store notes at present. */

/* Sets m->plan, and changes nothing. */
enum ctl_exit merge_choose_plan(struct merge *m, const json_t *positions, bool locked);
/* Merges what decides calls, or declares what stays behind. */
enum ctl_exit merge_begin(struct merge *m, const json_t *positions);
/* Merges the bills and long lists, and marks the directory as finished. The counters must have
 * been added. */
enum ctl_exit merge_finish(struct merge *m);

#endif
