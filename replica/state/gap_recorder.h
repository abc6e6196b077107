/* replica/state/gap_recorder.h: Maintains the files of dir/gap_files.h while the node runs.
 *
 * The operator may delete lines of the gaps file at any time, so each change starts from the
 * file. A change that cannot be saved, as on a full disk, is retried every minute. */
#ifndef REPLICA_STATE_GAP_RECORDER_H
#define REPLICA_STATE_GAP_RECORDER_H
#include "replica/dir/gap_list.h"
#include "replica/net/network.h"
#include "replica/node/node.h"

struct gap_recorder {
    struct gap downtime;   /* before this run; empty if there was none */
    bool downtime_unsaved; /* the file differs from `downtime` */
    bool join_unchecked;   /* logs that a join has set aside may be unrecorded */
    /* The start of the file's GAP_RESTORING, or UINT64_MAX if it has none. */
    uint64_t backup_ms;
    uint64_t restored_ms; /* the end of the last gap that a restore has left, or 0 */
    bool failed;          /* a change waits for the next heartbeat */
    uint64_t beat_ms;     /* the wall clock at the last heartbeat */
};

/* Call it before the run writes the clock file. */
void gap_recorder_start(struct gap_recorder *r, uint64_t wall_ms);
/* Call it in each turn of the event loop, after the network's. `network` may be NULL. */
void gap_recorder_turn(struct gap_recorder *r, const struct core *core,
                       const struct network *network, struct node_time now);
void gap_recorder_stop(struct gap_recorder *r, const struct network *network,
                       struct node_time now);

#endif
