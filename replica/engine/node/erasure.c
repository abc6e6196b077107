/* replica/engine/node/erasure.c: Implements erase-history. Retention deletes only segments that the
 * node has released, which on a quiet node takes years. So the node ends its segment every
 * day, and writes the two checkpoints that make that segment obsolete. */
#include "replica/engine/node/internal.h"

#include "common/base/minmax.h"
#include "replica/engine/core/peer_rules.h"

enum { SEGMENT_AGE_MS = 24 * 3600 * 1000, CHECKPOINT_AGE_MS = 3600 * 1000 };

/* If released segments are not retained, the open segment itself holds the history. */
static uint64_t segment_age_max(const struct retention_limits *keep)
{
    return keep->archive || keep->max_bytes == 0
               ? max_u64(keep->max_age_ms, SEGMENT_AGE_MS)
               : SEGMENT_AGE_MS;
}

static bool is_segment_due(const struct node *node, uint64_t wall_ms)
{
    const uint64_t ended_ms = node->segment_ended_ms;

    return node->config.keep.erase &&
           max_u64(wall_ms, ended_ms) - min_u64(wall_ms, ended_ms) >=
               segment_age_max(&node->config.keep);
}

/* While a peer holds back an older segment, ending more of them would only fill the disk. */
static bool may_end_segment(const struct node *node)
{
    struct disk *disk = node->config.disk;

    return wal_can_end_segment(node->wal) && !wal_has_old(node->wal) &&
           node_is_flushed(node) && node->adoption.phase == ADOPTION_NONE &&
           disk->ops->room(disk) >= 2 * node->config.segment_bytes;
}

enum err node_end_old_segment(struct node *node, uint64_t wall_ms)
{
    /* A segment links to its predecessor through its first frame, so it needs one at once.
     * This record repeats what the log already says. */
    const uint8_t record[BLOCK_JOINS_BYTES] = {BLOCK_JOINS, core_was_joining(node->core)};
    enum err err;

    if (!is_segment_due(node, wall_ms) || !may_end_segment(node))
        return ERR_OK;
    node->segment_ended_ms = wall_ms;
    err = wal_end_segment(node->wal);
    if (err == ERR_OK)
        err = wal_append(node->wal, record, sizeof record);
    return err == ERR_OK ? wal_sync(node->wal) : err;
}

/* A label or a correction must outlast its calls, or bills would change. The log may be older than
 * keep-time, and a peer's may be older than this node's, so both times must have passed. */
void node_expire_former_labels(struct node *node)
{
    const struct retention_limits *keep = &node->config.keep;
    const uint64_t now_ms = node->clock.times.confirmed_ms;
    const uint64_t due_ms = now_ms - min_u64(now_ms, keep->max_age_ms + SEGMENT_AGE_MS);

    core_expire_former_labels(node->core, keep->erase && !keep->archive
                                              ? min_u64(due_ms - due_ms % SEGMENT_AGE_MS,
                                                        node_history(node).start.ms)
                                              : 0);
}

bool node_erasure_wants_checkpoint(const struct node *node, uint64_t now_ms)
{
    return node->config.keep.erase &&
           node->compaction.previous.mark.check != wal_mark(node->wal).check &&
           now_ms - node->made.mono_ms >= CHECKPOINT_AGE_MS;
}
