/* replica/node/preallocation.h: files that a node makes ahead of time, while it counts: the log's next segment, and checkpoints.
 *
 * The disk makes one file at a time. A checkpoint is encoded in slices first, which is its draft, and segments are made
 * meanwhile, because counting waits for those. If there is no room for a segment, a checkpoint goes ahead, before its time:
 * a relief, behind which old segments may go. */
#ifndef REPLICA_NODE_PREALLOCATION_H
#define REPLICA_NODE_PREALLOCATION_H
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "common/base/err.h"
#include "replica/core/core.h"
#include "replica/disk/disk.h"
#include "replica/log/wal.h"
#include "replica/node/checkpoint.h"

/* What the disk does. In the first three states it is free, and making_start() leads to one of the others. */
enum making_state {
    /* The last make succeeded, or there was none. */
    MAKING_NOTHING,
    /* The last make failed, and left nothing behind. The next one starts at making_retry_ms() at the earliest. */
    MAKING_FAILED,
    /* The same, of a segment. If there is a draft, it is made next. making_waive_relief() leads to MAKING_FAILED. */
    MAKING_LACKS_ROOM,
    /* The log's next segment is being made. This leads to MAKING_NOTHING or MAKING_LACKS_ROOM. */
    MAKING_SEGMENT,
    /* The draft is being made, and goes when that ends. These lead to MAKING_NOTHING or MAKING_FAILED. */
    MAKING_CHECKPOINT,
    MAKING_RELIEF,
    MAKING_ADOPTED, /* of a state that the node goes over to (adoption.h) */
};

struct making {
    struct disk *disk;
    enum making_state state;
    /* The file that is being made, or was last. */
    struct disk_make make;
    uint64_t retry_ms;
    /* The checkpoint under way; NULL: none. */
    struct checkpoint_draft *draft;
    /* What it will be made as: MAKING_CHECKPOINT, which may become a MAKING_RELIEF, or MAKING_ADOPTED. */
    enum making_state draft_as;
    /* Everything before this place in the log is in the draft, or in the last one that there was. */
    struct wal_mark mark;
    /* True if somebody has asked for a checkpoint, and none was begun since, or that failed. */
    bool wanted;
    /* True from a make that failed to the next one that succeeds, reliefs left out. */
    bool full;
    /* True from a segment for which the disk had no room to the next one that stands. */
    bool lacks_segment;
    /* Bytes of the last checkpoint, if the disk had no room for it; else 0. */
    uint64_t missed;
    /* True if the next segment may take the disk's last room, because no checkpoint would make any. Else it leaves some: checkpoints
     * grow, and the next one has to fit. */
    bool takes_last;
};

/* Begin a draft of the core's state, which is as of the log's end: nothing may be gathered or unwritten. There is none yet.
 * config and core must outlive it. ERR_MEMORY. */
enum err making_draft(struct making *making, enum making_state as, struct core *core,
                      const struct wal_mark *end, uint64_t number,
                      const struct core_config *config);
/* True if there is a draft that is not whole yet. */
bool making_encodes(const struct making *making);
/* Encode at most so many items more of it, if there is one. ERR_MEMORY. */
enum err making_encode(struct making *making, size_t items);

/* True if the disk makes a file. */
bool making_is_under_way(const struct making *making);
/* After a make that failed: when the next one may start. That is a second later, or sooner if the log nears its end and the disk
 * had no room: a segment may fit where a checkpoint did not, and a checkpoint may let old log go. */
uint64_t making_retry_ms(const struct making *making, const struct wal *wal);
/* True if making_start() may be called. */
bool making_may_start(const struct making *making, const struct wal *wal,
                      uint64_t now_ms);
/* Start what comes next, if there is anything. Errors: as disk_ops.make(). */
enum err making_start(struct making *making, struct wal *wal);
/* There is more room than before: if there was none for a segment, try again at once. */
void making_hurry(struct making *making, uint64_t now_ms);
/* True if the last checkpoint found no room, and the next one would find none now: there is no sense in encoding it. Ask again a second
 * later. */
bool making_lacks_room(struct making *making, uint64_t now_ms);
/* A checkpoint would make no room: try the segment again, which may take the last. */
void making_waive_relief(struct making *making);
/* There is room now for the checkpoint that was missed: make one at once, before the segment. The disk is free. */
void making_repeat_relief(struct making *making, uint64_t now_ms);
/* Ask the disk how far it is. Returns what stands since: MAKING_SEGMENT, MAKING_CHECKPOINT, MAKING_RELIEF or MAKING_ADOPTED;
 * MAKING_NOTHING: nothing new. A make that failed is logged, and tried again. */
enum making_state making_end(struct making *making, const struct wal *wal,
                             uint64_t now_ms);

/* Free all of it. A make must have ended, for it reads the draft's bytes. */
void making_close(struct making *making);

#endif
