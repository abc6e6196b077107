/* replica/billing/stay_index.h: A sorted index of an array's items, such as events by their time. With
 * it, the cost of a stay depends on its own events, and not on the length of the log. No I/O. */
#ifndef REPLICA_BILLING_STAY_INDEX_H
#define REPLICA_BILLING_STAY_INDEX_H
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

/* The times strictly between these two. */
struct stay_interval {
    uint64_t after_ms, before_ms;
};

static inline bool stay_interval_has(struct stay_interval in, uint64_t ms)
{
    return ms > in.after_ms && ms < in.before_ms;
}

/* Extends the interval by `ms` at each end. */
struct stay_interval stay_interval_widen(struct stay_interval in, uint64_t ms);

struct stay_index_entry {
    uint64_t key;
    const void *item;
};

/* An index, or a range of one. Items with equal keys are in the order of their array. */
struct stay_index {
    struct stay_index_entry *at;
    size_t count;
};

/* Empties the index, and allocates space for `capacity` items. Returns false if out of memory. The
 * caller frees `at`. */
bool stay_index_reset(struct stay_index *index, size_t capacity);

static inline void stay_index_add(struct stay_index *index, uint64_t key,
                                  const void *item)
{
    index->at[index->count++] = (struct stay_index_entry){key, item};
}

/* Call this after the last item is added. */
void stay_index_sort(struct stay_index index);
/* Returns the items whose keys are in the interval. The result points into the index. */
struct stay_index stay_index_range(struct stay_index index, struct stay_interval in);

#endif
