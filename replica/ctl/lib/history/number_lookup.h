/* replica/ctl/lib/history/number_lookup.h: which FINAL numbers the counts in a log have. No I/O.
 *
 * A block does not say its counts' FINAL numbers: a note in a later block of the same node does (numbering.h). So blocks
 * are held here, in the order of the log, until the notes about their counts have been read. Memory is bounded: if notes
 * are missing, the oldest block is given on without them. */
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
    bool known; /* a note said its number */
    int64_t number;
    /* The rest is number_lookup.c's. */
    struct id id;
    int64_t amount;
    struct numbered_block *block;
    struct numbered_list *list; /* NULL: it waits for no note */
    struct numbered_count *prev, *next;
};

struct numbered_block {
    struct block block;
    struct wal_mark before, after;  /* the places around it */
    struct numbered_count *numbers; /* of each op; NULL if the block is in no epoch */
    /* The rest is number_lookup.c's. */
    size_t waiting; /* of its counts */
    size_t size;    /* bytes, about */
    struct numbered_block *next;
    uint8_t bytes[];
};

/* Zero-initialised: holds nothing. */
struct numbered {
    struct numbered_block *first, *last;
    size_t size;
    struct numbered_list *lists;
};

/* Take a copy of the encoded block, which is ours, and decode it. *block is good until it is dropped.
 * Errors: those of block_decode(), and ERR_MEMORY. */
enum err numbered_take(struct numbered *n, const uint8_t *bytes, size_t len,
                       struct numbered_block **block);
/* Read what the block just taken counts, and its notes. `streams` has all that began up to here. False without memory. */
bool numbered_read(struct numbered *n, struct numbered_block *block,
                   const struct streams *streams);
/* The oldest block, if it waits for no note or memory is used up. NULL: read on. */
const struct numbered_block *numbered_ready(const struct numbered *n);
/* Drop the oldest block. */
void numbered_drop(struct numbered *n);
void numbered_clear(struct numbered *n);

#endif
