/* replica/ctl/cmd/cluster/merge/merge_gaps.h: Declares the history of a former log that the cluster does
 * not get. All nodes learn of missing bills (replica/history/unmerged.h), and the local node also
 * of the rest (replica/engine/dir/gap_files.h). Each function may be repeated, and sets w->failed after
 * printing an error. */
#ifndef REPLICA_CTL_CMD_CLUSTER_MERGE_MERGE_GAPS_H
#define REPLICA_CTL_CMD_CLUSTER_MERGE_MERGE_GAPS_H
#include "replica/ctl/cmd/cluster/merge/merge_writer.h"

/* Makes all bills up to now incomplete. */
void merge_gaps_begin(struct merge_writer *w);
/* Deletes that gap, if it exists. */
void merge_gaps_cancel(struct merge_writer *w);
/* Replaces that gap with those that the merged log had itself. */
void merge_gaps_end(struct merge_writer *w, struct former_history *history);

/* Declares the quotas of history->billed_new. If `whole_log` stays behind, so does the usage that
 * it has deleted. */
void merge_gaps_declare_left(struct merge_writer *w, struct former_history *history,
                             bool whole_log);

/* Records history->other, and `billed` unless it is NULL, at the local node. The state process
 * does that by itself only for a log that was never to be merged. */
void merge_gaps_record_locally(struct merge_writer *w, struct ctl *ctl,
                               const struct former_history *history,
                               const struct gap_list *billed);

#endif
