/* replica/ctl/cmd/cluster/merge/merge.h: Brings the notes, quotas and bills of a former log into the
 * cluster, or declares that they stay behind. Every function prints its own errors, and the whole
 * sequence can be repeated after an interruption at any point.
 *
 * A merge records its progress as follows, in this order. The files are in the former log's
 * directory (replica/engine/cluster/join.h), and the others are replicated (replica/FORMAT.md).
 *
 *   Record                 Writer            Meaning
 *   to-merge, to-add       the node          The log awaits its merge.
 *   lock                   carry_totals.c    No other node adds a log until the positions are set.
 *   to-add                 merge.c           The prefix and the archive's date are fixed.
 *   tally.unmerged         merge_gaps.c      Bills are incomplete until the calls have arrived.
 *   cursor                 merge_writer.c    So many notes, totals and calls have been carried.
 *   claim                  merge.c           No other log of this history is merged.
 *   positions, adding=     added_positions.c Some of the counters may have been added.
 *   to-add                 carry_totals.c    The counters up to this name have been added.
 *   positions              added_positions.c The counters of these blocks have been added.
 *   claim, with events=    merge.c           The log has so many calls.
 *   gaps-recorded          merge_gaps.c      The node knows which history has stayed behind.
 *   claim, as done         merge.c           All has arrived, so the cursor can be deleted.
 *   the directory's name   merge.c           It is merged-ID. Its two markers are deleted last. */
#ifndef REPLICA_CTL_CMD_CLUSTER_MERGE_MERGE_H
#define REPLICA_CTL_CMD_CLUSTER_MERGE_MERGE_H
#include "replica/ctl/cmd/cluster/merge/carry_totals.h"
#include "replica/ctl/cmd/cluster/merge/merge_plan.h"
#include "replica/ctl/cmd/cluster/merge/merge_writer.h"

/* Zero-initialize it, and set `ctl` and the writer's first members. */
struct merge {
    struct ctl *ctl;
    enum merge_plan plan;
    bool has_begun;              /* An earlier run has carried part of the log. */
    char claim[PHONE_NOTE_SIZE]; /* "" if there is none */
    struct merge_counts counts;
    bool awaits_decision; /* about phones that both sides have */
    struct merge_writer writer;
};

/* Call these in order. The first two need the lock and the positions of added_positions.h. */

/* Sets m->plan and checks it. The cluster is not changed. */
enum ctl_exit merge_prepare(struct merge *m, const json_t *positions);
/* Merges what decides calls, or declares what stays behind. */
enum ctl_exit merge_begin(struct merge *m, const json_t *positions);
/* Merges the bills and long lists, and marks the directory as finished. The counters must have
 * been added. */
enum ctl_exit merge_finish(struct merge *m);

#endif
