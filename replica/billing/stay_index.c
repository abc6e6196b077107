#include "replica/billing/stay_index.h"

#include <stdlib.h>

#include "common/base/minmax.h"

struct stay_interval stay_interval_widen(struct stay_interval in, uint64_t ms)
{
    return (struct stay_interval){in.after_ms - min_u64(ms, in.after_ms),
                                  in.before_ms + min_u64(ms, UINT64_MAX - in.before_ms)};
}

bool stay_index_reset(struct stay_index *index, size_t capacity)
{
    free(index->at);
    *index = (struct stay_index){calloc(capacity + 1, sizeof *index->at), 0};
    return index->at != NULL;
}

static int compare_entries(const void *left, const void *right)
{
    const struct stay_index_entry *a = left, *b = right;

    if (a->key != b->key)
        return a->key < b->key ? -1 : 1;
    return (a->item > b->item) - (a->item < b->item);
}

void stay_index_sort(struct stay_index index)
{
    /* The log of a single node is usually in the order of time already. */
    for (size_t i = 1; i < index.count; i++)
        if (compare_entries(&index.at[i - 1], &index.at[i]) > 0) {
            qsort(index.at, index.count, sizeof *index.at, compare_entries);
            return;
        }
}

/* Returns the number of items whose keys are less than `key`. */
static size_t count_below(struct stay_index index, uint64_t key)
{
    size_t low = 0, high = index.count;

    while (low < high) {
        const size_t middle = low + (high - low) / 2;

        if (index.at[middle].key < key)
            low = middle + 1;
        else
            high = middle;
    }
    return low;
}

struct stay_index stay_index_range(struct stay_index index, struct stay_interval in)
{
    size_t first;

    if (in.after_ms >= in.before_ms)
        return (struct stay_index){index.at, 0};
    first = count_below(index, in.after_ms + 1);
    return (struct stay_index){index.at + first,
                               count_below(index, in.before_ms) - first};
}
