#include "replica/ctl/cmd/verify/ranges.h"

#include <stdlib.h>

enum { ENDS_MIN = 4096 };

static int compare_ends(const void *a, const void *b)
{
    const struct ranges_end *x = a, *y = b;

    if (x->counter != y->counter)
        return x->counter < y->counter ? -1 : 1;
    return (x->at > y->at) - (x->at < y->at);
}

/* Sort the ends, and make one of those that are at the same number. */
static void merge_ends(struct ranges *g)
{
    size_t kept = 0, i = 0;

    if (g->count > 0)
        qsort(g->ends, g->count, sizeof *g->ends, compare_ends);
    while (i < g->count) {
        struct ranges_end end = g->ends[i++];

        while (i < g->count && compare_ends(&end, &g->ends[i]) == 0)
            end.change += g->ends[i++].change;
        if (end.change != 0)
            g->ends[kept++] = end;
    }
    g->count = kept;
}

/* Half of the array is free afterwards, so that sorting takes n log n in all. */
static bool make_room(struct ranges *g)
{
    size_t size = g->size == 0 ? ENDS_MIN : 2 * g->size;
    struct ranges_end *ends;

    merge_ends(g);
    if (g->count < g->size / 2)
        return true;
    ends = reallocarray(g->ends, size, sizeof *ends);
    if (ends == NULL)
        return false;
    g->ends = ends;
    g->size = size;
    return true;
}

bool ranges_add(struct ranges *g, uint64_t counter, int64_t from, int64_t to)
{
    if (g->count + 2 > g->size && !make_room(g))
        return false;
    g->ends[g->count++] = (struct ranges_end){counter, from, 1};
    g->ends[g->count++] = (struct ranges_end){counter, to, -1};
    return true;
}

bool ranges_find_double(struct ranges *g, uint64_t *counter, int64_t *number)
{
    int64_t times = 0;

    merge_ends(g);
    for (size_t i = 0; i < g->count; i++) {
        /* The changes of one counter add up to 0. */
        times += g->ends[i].change;
        if (times < 2)
            continue;
        *counter = g->ends[i].counter;
        *number = g->ends[i].at + 1;
        return true;
    }
    return false;
}

void ranges_clear(struct ranges *g)
{
    free(g->ends);
    *g = (struct ranges){0};
}
