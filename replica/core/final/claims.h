/* replica/core/final/claims.h: what this node has counted in the present epoch and has no numbers for yet: one claim for each
 * counter. The node's own; never part of the replicated state. No I/O. */
#ifndef REPLICA_CORE_FINAL_CLAIMS_H
#define REPLICA_CORE_FINAL_CLAIMS_H
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "replica/block/component.h"
#include "replica/tables/numbering.h"
#include "replica/tables/requests.h"

/* Claims of nothing are kept, so that a counter's register need not be read before each claim; at most so many. */
enum { CLAIMS_IDLE_MAX = 1 << 16 };
/* Streams of which counts without a number are told apart; the oldest ones beyond that are not. */
enum { CLAIM_SPANS = 4 };

struct claim {
    struct item *item;           /* whose `claim` is this one */
    bool open;                   /* counts are durable that have no number */
    int64_t amount;              /* of these */
    struct own_position counted; /* where the last of them stands, or further on */
    /* The same by the streams in which they stand, the oldest first: a note may be about
     * a stream whose end this disk had lost. */
    struct span {
        uint64_t from; /* the stream of the first of them, or an earlier one */
        struct own_position counted;
        int64_t amount;
    } spans[CLAIM_SPANS];
    size_t span_count;
    /* All counts up to this place have their numbers, or will never get any. */
    struct own_position settled;
    /* Those that are remembered, durable or not, and were OPEN when all before them had no numbers. */
    struct request *first, *last;
    size_t requests;    /* of them still OPEN */
    int64_t remembered; /* amount of those */
    struct own_position
        forgotten; /* where the last one stands that was forgotten while it was OPEN */

    /* The counter's keys in etcd, as they were last read or written. */
    bool known;       /* the rest is right, as far as this node can know */
    uint64_t changed; /* revision of its own register; 0: it has none */
    uint64_t version; /* how often that was put */
    int64_t sum;      /* in it */
    bool started;     /* the counter has a start in this epoch */
    uint64_t start_version;
    int64_t taken; /* if not: the highest number that was taken before; INT64_MIN: none */
    uint64_t
        look_back; /* the register has a claim that was never noted, of this revision; 0: it has not */
    bool compacted; /* and etcd no longer tells what number that gave */

    struct claim *prev, *next;
};

/* Zero-initialised is empty. */
struct claims {
    struct claim *open, *idle; /* lists: the oldest first */
    size_t open_count, idle_count;
    size_t requests; /* that are OPEN, of all */
};

void claims_clear(
    struct claims *c); /* And what it says of requests: they are no longer OPEN. */
/* The item's, which is made if need be. NULL without memory. */
struct claim *claims_of(struct claims *c, struct item *item);
/* True for a count that comes behind later ones, because a peer gives back what this disk has lost. It is not claimed: a life
 * of which the disk knows nothing has done that. claims_add() looks for itself. */
bool claims_too_late(const struct item *item, struct own_position place);
/* A count was admitted, and is remembered as this request. False without memory. */
bool claims_remember(struct claims *c, struct request *request);
/* The oldest request is about to be forgotten. */
void claims_forget(struct claims *c, struct request *request);
/* The request was counted before: its amount is not to be claimed. elsewhere: by another node, not by a copy of this machine. */
void claims_take_back(struct claims *c, struct request *request, bool elsewhere,
                      const struct first *first);
/* A count stands in a block of this node's own at `place`, durable. False without memory. */
bool claims_add(struct claims *c, struct item *item, int64_t amount,
                struct own_position place);
/* As a checkpoint has it; the last count that it is about stands at `counted`, or before it. False without memory. */
bool claims_restore(struct claims *c, struct item *item, int64_t amount,
                    struct own_position settled, struct own_position counted);
/* How many are open. */
size_t claims_count(const struct claims *c);
/* So does a note that all counts of the item up to `until` are settled. final: with the numbers that it gives. */
void claims_settle(struct claims *c, struct item *item, const struct note *note,
                   struct own_position until, bool final);

#endif
