#include "replica/ctl/cmd/verify/number_ranges.h"

#include <stdlib.h>

#include "common/base/oom.h"

enum { CAPACITY_MIN = 4096 };

static int compare_ends(const void *a, const void *b)
{
    const struct ranges_endpoint *x = a, *y = b;

    if (x->counter != y->counter)
        return x->counter < y->counter ? -1 : 1;
    return (x->number > y->number) - (x->number < y->number);
}

/* Sorts the endpoints, merges those with the same counter and number, and drops the ones
 * that cancel out. */
static void merge_ends(struct ranges *r)
{
    size_t kept = 0, i = 0;

    if (r->count > 0)
        qsort(r->ends, r->count, sizeof *r->ends, compare_ends);
    while (i < r->count) {
        struct ranges_endpoint end = r->ends[i++];

        while (i < r->count && compare_ends(&end, &r->ends[i]) == 0)
            end.delta += r->ends[i++].delta;
        if (end.delta != 0)
            r->ends[kept++] = end;
    }
    r->count = kept;
}

/* Compacts the array, and doubles it unless that freed more than half. Keeping half of it
 * free bounds the total cost of sorting at O(n log n). */
static void ensure_capacity(struct ranges *r)
{
    merge_ends(r);
    if (r->count < r->capacity / 2)
        return;
    r->capacity = r->capacity == 0 ? CAPACITY_MIN : 2 * r->capacity;
    r->ends = oom_checked(reallocarray(r->ends, r->capacity, sizeof *r->ends));
}

void ranges_add(struct ranges *r, uint64_t counter, int64_t from, int64_t to)
{
    if (r->count + 2 > r->capacity)
        ensure_capacity(r);
    r->ends[r->count++] = (struct ranges_endpoint){counter, from, 1};
    r->ends[r->count++] = (struct ranges_endpoint){counter, to, -1};
}

bool ranges_find_duplicate(struct ranges *r, uint64_t *counter, int64_t *number)
{
    int64_t times_issued = 0;

    merge_ends(r);
    for (size_t i = 0; i < r->count; i++) {
        /* The running sum needs no reset between counters: within a counter, the deltas
         * at the starts and ends of its ranges cancel out. */
        times_issued += r->ends[i].delta;
        if (times_issued < 2)
            continue;
        *counter = r->ends[i].counter;
        *number = r->ends[i].number + 1;
        return true;
    }
    return false;
}

void ranges_clear(struct ranges *r)
{
    free(r->ends);
    *r = (struct ranges){0};
}
