/* replica/ctl/cmd/verify/ranges.h: which FINAL numbers counters gave, to find one that was given twice. No I/O.
 *
 * A claim moves a counter's total from one number to another. Upwards it gives each number that it passes, and downwards it
 * takes them back. So a number was given twice if claims passed it upwards two times more often than downwards. The order
 * in which claims are added makes no difference.
 *
 * Only a claim's two ends are kept. The next claim begins where this one ends, and two such ends cancel each other out. So
 * memory grows with the gaps between claims, and not with each claim. */
#ifndef REPLICA_CTL_CMD_VERIFY_RANGES_H
#define REPLICA_CTL_CMD_VERIFY_RANGES_H
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct ranges_end {
    uint64_t counter;
    int64_t at;     /* numbers above this one */
    int64_t change; /* were given so many times more often than those up to it */
};

/* Zero-initialised: no number was given. */
struct ranges {
    struct ranges_end *ends;
    size_t count, size;
};

/* A claim moved the counter's total. `counter` is the caller's name for it. False without memory. */
bool ranges_add(struct ranges *g, uint64_t counter, int64_t from, int64_t to);
/* Returns true if a number was given twice, and which: the lowest one of the lowest counter. */
bool ranges_find_double(struct ranges *g, uint64_t *counter, int64_t *number);
/* Forget all numbers, and free the memory. */
void ranges_clear(struct ranges *g);

#endif
