/* replica/ctl/lib/history/seek.h: where the segments of a log begin, and when that was, so that nobody has to read a whole log to find a
 * time or its last counts. Reads only. */
#ifndef REPLICA_CTL_LIB_HISTORY_SEEK_H
#define REPLICA_CTL_LIB_HISTORY_SEEK_H
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "common/base/err.h"
#include "replica/block/crypto.h"
#include "replica/block/streams.h"
#include "replica/disk/disk.h"
#include "replica/log/wal.h"

/* Clocks of a cluster's nodes may differ by so much. One that was set back by a restart without a battery may, too. */
enum { HISTORY_SKEW_MS = 2 * 3600 * 1000 };

struct history_begin {
    struct wal_mark mark; /* the place of the segment's first frame */
    /* All that stands before the segment was written at this time at the latest, by this node's clock: one of its own blocks stands behind that,
     * and blocks of peers may come late. UINT64_MAX: not known. */
    uint64_t ms;
    /* The latest time in the blocks at the segment's beginning, of all nodes. */
    uint64_t seen_ms;
};

/* Zero-initialised is empty. */
struct history_begins {
    struct history_begin *list; /* oldest first */
    size_t count, size;
    bool alone; /* all streams are the node's own */
};

/* own: the node's key; NULL: not known. streams: whose key each stream has.
 * Errors: those of wal_scan(); ERR_MEMORY */
enum err history_begins_read(struct history_begins *b, struct disk *disk,
                             const struct streams *streams, const struct public_key *own);
void history_begins_clear(struct history_begins *b);

/* True if all that was counted from this time on is in these segments. */
bool history_begins_reach(const struct history_begins *b, uint64_t since_ms);
/* The last segment before which nothing stands that was counted from this time on. 0: the first one, whatever is before it. */
size_t history_begins_since(const struct history_begins *b, uint64_t since_ms);
/* The first segment from which on nothing stands that was counted before this time, if the node has no peers, whose blocks may come late.
 * Returns b->count if there is none. */
size_t history_begins_until(const struct history_begins *b, uint64_t until_ms);
/* The last segment that begins at this place or before; 0: none does. */
size_t history_begins_at(const struct history_begins *b, uint64_t lsn);

#endif
