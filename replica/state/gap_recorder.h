/* replica/state/gap_recorder.h: Maintains the files of dir/gap_files.h while the node runs.
 *
 * The operator may delete lines of the gaps file at any time, so each change starts from the
 * file. A change that cannot be saved, as on a full disk, is retried every minute. */
#ifndef REPLICA_STATE_GAP_RECORDER_H
#define REPLICA_STATE_GAP_RECORDER_H
#include "replica/engine/cluster/cluster.h"
#include "replica/engine/dir/gap_rules.h"
#include "replica/engine/net/network.h"
#include "replica/engine/node/node.h"
#include "replica/state/freeze_detector.h"

/* Zero-initialize it, and initialize `freezes`. */
struct gap_recorder {
    struct freeze_detector freezes;
    struct node_time checked; /* the last check for a freeze */
    struct outage outage;
    struct gap_list unsaved; /* outages that have ended */
    struct gap downtime;     /* before this run; empty if there was none */
    bool join_unchecked;     /* logs that a join has set aside may be unrecorded */
    /* The start of the file's GAP_RESTORING, or UINT64_MAX if it has none. */
    uint64_t backup_ms;
    uint64_t restored_ms; /* the end of the last gap that a restore has left, or 0 */
    uint64_t resumed_ms;  /* the end of the last long outage, or 0 */
    bool has_backlog;     /* GAP_STAMP_BACKLOG exists */
    bool failed;          /* a change waits for the next heartbeat */
    uint64_t beat_ms;     /* the wall clock at the last heartbeat; 0 if one is due */
};

/* Call it before the run writes the clock file. */
void gap_recorder_start(struct gap_recorder *r);
/* Call it in each turn of the event loop, after the network's. Returns true at each heartbeat, which
 * follows any change of the peers. */
bool gap_recorder_turn(struct gap_recorder *r, struct node *node,
                       const struct cluster *cluster, struct node_time now);
/* Returns true once the gaps of the last join and restore are recorded and final. */
bool gap_recorder_is_settled(const struct gap_recorder *r);
/* Returns true for 30 s after an outage of more than a minute, while Asterisk sends its backlog. */
bool gap_recorder_awaits_backlog(const struct gap_recorder *r, uint64_t wall_ms);
/* Call it before the network gets a new list of peers. */
void gap_recorder_peers_change(struct gap_recorder *r, const struct cluster *cluster,
                               struct node_time now);
void gap_recorder_stop(struct gap_recorder *r, const struct cluster *cluster,
                       struct node_time now);

#endif
