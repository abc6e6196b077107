/* replica/history/seek.h: An index of where and when each log segment starts,
 * used to find a point in time or the most recent counts without reading the whole log.
 * Read-only.
 *
 * Any date may come from a wrong clock. A seek therefore relies only on dates that ascend. Before
 * the last date that precedes the range, it includes at least one segment and HISTORY_SKEW_MS
 * more. A correctly dated block can be missed only if the clock was wrong for longer than both. */
#ifndef REPLICA_HISTORY_SEEK_H
#define REPLICA_HISTORY_SEEK_H
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "common/base/err.h"
#include "replica/engine/block/crypto.h"
#include "replica/engine/block/streams.h"
#include "replica/engine/disk/disk.h"
#include "replica/engine/log/wal.h"

/* Tolerated clock error: skew between nodes, or a clock that went back after a reboot
 * without an RTC battery. */
enum { HISTORY_SKEW_MS = 2 * 3600 * 1000 };

/* Returns true if one time is before another by more than clocks can explain. */
static inline bool history_precedes(uint64_t earlier_ms, uint64_t later_ms)
{
    return later_ms > HISTORY_SKEW_MS && earlier_ms < later_ms - HISTORY_SKEW_MS;
}

struct history_seek_segment {
    struct wal_mark mark; /* position of the segment's first frame */
    /* Everything before this segment was written no later than this time, by the local
     * clock. It is the timestamp of a later block of this node's own, because peers'
     * blocks can arrive late. UINT64_MAX if unknown. */
    uint64_t bound_ms;
    /* Newest timestamp among the segment's first blocks, from any node. */
    uint64_t newest_ms;
    bool is_dated; /* bound_ms is the date of a block in this segment */
};

/* A zero-initialised index is empty. */
struct history_seek_index {
    struct history_seek_segment *segments; /* oldest first */
    size_t count, capacity;
};

/* Builds the index from the start of each log segment. `own` is this node's public key,
 * or NULL if unknown; `streams` maps each chain of blocks to the key of the node that
 * wrote it.
 * Errors: those of wal_scan(); ERR_MEMORY */
enum err history_seek_build(struct history_seek_index *index, struct disk *disk,
                            const struct streams *streams, const struct public_key *own);
void history_seek_clear(struct history_seek_index *index);

/* Returns true if the oldest segment is the log's first, or is dated before since_ms. */
bool history_seek_covers(const struct history_seek_index *index, uint64_t since_ms);
/* Returns the index of the segment at which to start reading in order to see every count
 * made at or after since_ms.
 * 0 may also mean that the index does not reach back that far. */
size_t history_seek_since(const struct history_seek_index *index, uint64_t since_ms);
/* Returns the index of the last segment that starts at or before `lsn`, or 0 if none
 * does. */
size_t history_seek_lsn(const struct history_seek_index *index, uint64_t lsn);

#endif
