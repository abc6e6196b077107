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

/* What the disk does. In the first three states it is free, and preallocation_start() leads to one of the others. */
enum preallocation_state {
    /* The last make succeeded, or there was none. */
    PREALLOCATION_NOTHING,
    /* The last make failed, and left nothing behind. The next one starts at preallocation_retry_ms() at the earliest. */
    PREALLOCATION_FAILED,
    /* The same, of a segment. If there is a draft, it is made next. preallocation_waive_relief() leads to PREALLOCATION_FAILED. */
    PREALLOCATION_LACKS_ROOM,
    /* The log's next segment is being made. This leads to PREALLOCATION_NOTHING or PREALLOCATION_LACKS_ROOM. */
    PREALLOCATION_SEGMENT,
    /* The draft is being made, and goes when that ends. These lead to PREALLOCATION_NOTHING or PREALLOCATION_FAILED. */
    PREALLOCATION_CHECKPOINT,
    PREALLOCATION_RELIEF,
    PREALLOCATION_ADOPTED, /* of a state that the node goes over to (adoption.h) */
};

struct preallocation {
    struct disk *disk;
    enum preallocation_state state;
    /* The file that is being made, or was last. */
    struct disk_make make;
    uint64_t retry_ms;
    /* The checkpoint under way; NULL: none. */
    struct checkpoint_draft *draft;
    /* What it will be made as: PREALLOCATION_CHECKPOINT, which may become a PREALLOCATION_RELIEF, or PREALLOCATION_ADOPTED. */
    enum preallocation_state draft_as;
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
enum err preallocation_draft(struct preallocation *preallocation,
                             enum preallocation_state as, struct core *core,
                             const struct wal_mark *end, uint64_t number,
                             const struct core_config *config);
/* True if there is a draft that is not whole yet. */
bool preallocation_encodes(const struct preallocation *preallocation);
/* Encode at most so many items more of it, if there is one. ERR_MEMORY. */
enum err preallocation_encode(struct preallocation *preallocation, size_t items);

/* True if the disk makes a file. */
bool preallocation_is_under_way(const struct preallocation *preallocation);
/* After a make that failed: when the next one may start. That is a second later, or sooner if the log nears its end and the disk
 * had no room: a segment may fit where a checkpoint did not, and a checkpoint may let old log go. */
uint64_t preallocation_retry_ms(const struct preallocation *preallocation,
                                const struct wal *wal);
/* True if preallocation_start() may be called. */
bool preallocation_may_start(const struct preallocation *preallocation,
                             const struct wal *wal, uint64_t now_ms);
/* Start what comes next, if there is anything. Errors: as disk_ops.make(). */
enum err preallocation_start(struct preallocation *preallocation, struct wal *wal);
/* There is more room than before: if there was none for a segment, try again at once. */
void preallocation_hurry(struct preallocation *preallocation, uint64_t now_ms);
/* True if the last checkpoint found no room, and the next one would find none now: there is no sense in encoding it. Ask again a second
 * later. */
bool preallocation_lacks_room(struct preallocation *preallocation, uint64_t now_ms);
/* A checkpoint would make no room: try the segment again, which may take the last. */
void preallocation_waive_relief(struct preallocation *preallocation);
/* There is room now for the checkpoint that was missed: make one at once, before the segment. The disk is free. */
void preallocation_repeat_relief(struct preallocation *preallocation, uint64_t now_ms);
/* Ask the disk how far it is. Returns what stands since: PREALLOCATION_SEGMENT, PREALLOCATION_CHECKPOINT, PREALLOCATION_RELIEF or PREALLOCATION_ADOPTED;
 * PREALLOCATION_NOTHING: nothing new. A make that failed is logged, and tried again. */
enum preallocation_state preallocation_end(struct preallocation *preallocation,
                                           const struct wal *wal, uint64_t now_ms);

/* Free all of it. A make must have ended, for it reads the draft's bytes. */
void preallocation_close(struct preallocation *preallocation);

#endif
