/* replica/core/final/number_claims.h: Tracks the counts that this node has made in the current
 * epoch and that have no FINAL numbers yet, in one `struct claim` per counter. Local to
 * the node; never part of the replicated state. No I/O. */
#ifndef REPLICA_CORE_FINAL_NUMBER_CLAIMS_H
#define REPLICA_CORE_FINAL_NUMBER_CLAIMS_H
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "replica/block/component.h"
#include "replica/tables/number_assignments.h"
#include "replica/tables/requests.h"

/* Maximum number of idle claims, which have no counts waiting. They are kept as a cache,
 * so that a counter's register need not be read from etcd before every claim. */
enum { CLAIMS_IDLE_MAX = 1 << 16 };
/* Number of streams for which a claim tracks the unnumbered amount separately. Beyond
 * that, the oldest are merged. */
enum { CLAIM_SPANS = 4 };

struct claim {
    struct item *item; /* the counter; item->claim points back here */
    bool open;         /* there are durable counts without FINAL numbers */
    int64_t amount;    /* total amount of the counts without FINAL numbers */
    /* position of the last count without a FINAL number, or a later position */
    struct own_position counted;
    /* The unnumbered amount broken down by stream, oldest first. This is needed because
     * an assignment may refer to a stream whose tail this disk had lost. */
    struct span {
        uint64_t from; /* stream of the span's first count, or an earlier stream */
        struct own_position counted;
        int64_t amount;
    } spans[CLAIM_SPANS];
    size_t span_count;
    /* Every count up to this position has its FINAL number or will never get one. */
    struct own_position settled;
    /* List of this counter's unsettled requests that are still in the request table,
     * durable or not, oldest first. Each was NUMBER_OPEN when added. A duplicate that was
     * taken back stays listed until the requests before it are gone. */
    struct request *first, *last;
    size_t open_requests;    /* requests in the list that still await a FINAL number */
    int64_t requests_amount; /* total amount of the requests that await a FINAL number */
    /* Position of the last request that was evicted from the deduplication table while it
     * still awaited a FINAL number. */
    struct own_position last_evicted;

    /* Cache of the counter's keys in etcd, as last read or written. */
    bool cached; /* the cache is believed to be current; if not, read before claiming */
    /* mod revision of this node's etcd key for the counter (its register); 0 if it has
     * none */
    uint64_t register_revision;
    /* number of puts to this node's etcd key for the counter */
    uint64_t register_version;
    int64_t register_sum; /* amount that this node has claimed in this epoch */
    bool has_start;       /* the counter has a start value for this epoch */
    uint64_t start_version;
    /* If !has_start: the total that an earlier epoch left in etcd, or INT64_MIN if there
     * is none. */
    int64_t previous_total;
    /* Revision of a claim that etcd applied but whose assignment was never logged, or 0.
     * The next READ fetches the counter as of this revision to recover the numbers. */
    uint64_t reread_revision;
    /* A read at reread_revision failed because etcd had compacted its history, so the
     * FINAL numbers reserved at that revision cannot be recovered. */
    bool compacted;

    struct claim *prev, *next;
};

/* All claims of this node. A zeroed struct is empty. */
struct claims {
    struct claim *open, *idle; /* lists, oldest first */
    size_t open_count, idle_count;
    size_t open_requests; /* requests that await a FINAL number, across all claims */
};

/* Frees all claims. Requests that still await a FINAL number keep their provisional
 * one. */
void claims_clear(struct claims *c);
/* Returns the counter's claim, creating an idle one if necessary, or NULL if out of
 * memory. */
struct claim *claims_get(struct claims *c, struct item *item);
/* Returns true if a count at `position` arrives after later counts of the same counter,
 * which happens when a peer returns blocks that this disk had lost. Such a count must not
 * be claimed: the run that wrote it was responsible for that. claims_add_count() does its own
 * check. */
bool claims_is_late(const struct item *item, struct own_position position);
/* Appends an admitted request to its counter's claim and marks it NUMBER_OPEN. Returns
 * false if out of memory. */
bool claims_add_request(struct claims *c, struct request *request);
/* Unlinks the oldest request of the request table from its claim, before it is
 * evicted. */
void claims_evict_request(struct claims *c, struct request *request);
/* Removes the amount of a duplicate request from its claim, and gives the request the
 * original's number, `first`. `elsewhere` is true if another node counted the original,
 * and false if a clone of this machine claimed the very same count. */
void claims_take_back(struct claims *c, struct request *request, bool elsewhere,
                      const struct first_number *first);
/* Adds a count from this node's durable block at `position` to the counter's claim.
 * Returns false if out of memory. */
bool claims_add_count(struct claims *c, struct item *item, int64_t amount,
                      struct own_position position);
/* Restores an open claim from a checkpoint. Its last count is at or before `counted`.
 * Returns false if out of memory. */
bool claims_restore(struct claims *c, struct item *item, int64_t amount,
                    struct own_position settled, struct own_position counted);
/* Returns the number of counters with durable counts that await FINAL numbers. */
size_t claims_open_count(const struct claims *c);
/* Applies an assignment that settles all of this node's counts on `item` up to `until`.
 * If `final` is set, the requests get the assignment's numbers; otherwise they keep their
 * provisional ones. */
void claims_settle(struct claims *c, struct item *item,
                   const struct assignment *assignment, struct own_position until,
                   bool final);

#endif
