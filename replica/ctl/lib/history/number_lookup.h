/* replica/ctl/lib/history/number_lookup.h: Matches the counts in a log with their FINAL
 * numbers. No I/O.
 *
 * A block does not contain the FINAL numbers of its counts: an assignment in a later
 * block of the same node does (numbering.h). Blocks are therefore buffered here, in log
 * order, until the assignments for their counts have been read. Memory is bounded: at the
 * limit, the oldest block is released without the missing numbers. */
#ifndef REPLICA_CTL_LIB_HISTORY_NUMBER_LOOKUP_H
#define REPLICA_CTL_LIB_HISTORY_NUMBER_LOOKUP_H
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "replica/block/block.h"
#include "replica/block/streams.h"
#include "replica/log/wal.h"

struct numbered_list;

struct numbered_count {
    bool known; /* true if `number` is valid */
    int64_t number;
    /* The remaining members are private to number_lookup.c. */
    struct id id;
    int64_t amount;
    struct numbered_block *block;
    /* list in which the count awaits an assignment, or NULL */
    struct numbered_list *list;
    struct numbered_count *prev, *next;
};

struct numbered_block {
    struct block block;
    struct wal_mark before, after; /* log positions before and after the block */
    /* one entry per op; NULL if the block is not in an epoch */
    struct numbered_count *numbers;
    /* The remaining members are private to number_lookup.c. */
    size_t waiting; /* counts that still await an assignment */
    size_t size;    /* approximate memory use, in bytes */
    struct numbered_block *next;
    uint8_t bytes[];
};

/* A queue of buffered blocks, oldest first. Zero-initialise it before use. */
struct numbered {
    struct numbered_block *first, *last;
    size_t size;
    struct numbered_list *lists;
};

/* Copies and decodes a block, and appends it to the queue. The lookup owns *block, which
 * is valid until it is dropped.
 * Errors: those of block_decode(); ERR_MEMORY */
enum err numbered_take(struct numbered *n, const uint8_t *bytes, size_t len,
                       struct numbered_block **block);
/* Registers the counts of the block that was just added, and applies its assignments to
 * earlier counts. `streams` must contain every stream that has started so far. Returns
 * false if out of memory. */
bool numbered_read(struct numbered *n, struct numbered_block *block,
                   const struct streams *streams);
/* Returns the oldest block if all its counts are resolved or the memory limit is
 * exceeded. Returns NULL if more of the log must be read first. */
const struct numbered_block *numbered_ready(const struct numbered *n);
/* Removes the oldest block from the queue and frees it. */
void numbered_drop(struct numbered *n);
void numbered_clear(struct numbered *n);

#endif
