/* replica/ctl/cmd/verify/number_ranges.h: Tracks the ranges of cluster-wide unique
 * (FINAL) numbers that counters have issued, to detect a duplicate. No I/O.
 *
 * A claim (an etcd transaction that reserves numbers) moves a counter's total from one
 * value to another. Moving up issues every number passed; moving down takes those numbers
 * back. A number is therefore a duplicate if claims passed it upward at least two more
 * times than downward. Claims can be added in any order.
 *
 * Only a claim's two endpoints are stored. Where one claim starts at the end of another,
 * the two endpoints cancel out, so memory grows with the number of gaps rather than the
 * number of claims. */
#ifndef REPLICA_CTL_CMD_VERIFY_NUMBER_RANGES_H
#define REPLICA_CTL_CMD_VERIFY_NUMBER_RANGES_H
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct ranges_endpoint {
    uint64_t counter;
    /* a range of issued numbers starts or ends between this number and the next */
    int64_t number;
    int64_t delta; /* change, at this boundary, in how many times a number was issued */
};

/* A zero-initialized struct is an empty set. */
struct ranges {
    struct ranges_endpoint *ends;
    size_t count, capacity;
};

/* Records that a counter's total moved from `from` to `to`, which issues the numbers in
 * between or, if downward, takes them back. `counter` is any id that the caller chooses
 * for the counter. */
void ranges_add(struct ranges *r, uint64_t counter, int64_t from, int64_t to);
/* Returns true if a number was issued twice. *counter and *number then identify the
 * lowest duplicate of the counter with the lowest id. */
bool ranges_find_duplicate(struct ranges *r, uint64_t *counter, int64_t *number);
/* Empties the set and frees its memory. */
void ranges_clear(struct ranges *r);

#endif
