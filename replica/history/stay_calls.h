/* replica/history/stay_calls.h: Groups a phone's counts by the call id in their tags. No I/O. */
#ifndef REPLICA_HISTORY_STAY_CALLS_H
#define REPLICA_HISTORY_STAY_CALLS_H
#include "common/request/call_details.h"
#include "replica/history/event.h"

/* The time that some counts cover, and the versions of the phone's terms at the first and last one. */
struct stay_span {
    uint64_t start_ms, end_ms;
    uint64_t first_terms, last_terms;
};

/* If the two overlap in both time and terms, extends `span` to include `other` and returns true. */
bool stay_span_merge(struct stay_span *span, struct stay_span other);

/* Successive calls from one channel have the same id, and so are one item. */
struct stay_call {
    char id[CALL_ID_KEPT_BYTES + 1]; /* "" for all counts without an id */
    struct stay_span span;
    size_t last_event; /* 1 + an index into stay_log.event, or 0 */
    struct stay_call *next;
};

/* Zero-initialize it. */
struct stay_calls {
    struct stay_call *list;
    struct hashed_call *table;
    uint64_t terms; /* the current version */
};

/* Returns the call of the next count in the log, or NULL if out of memory. */
struct stay_call *stay_calls_add(struct stay_calls *calls, const struct event *count);
/* Records that a new call has begun under other terms since the last count. */
void stay_calls_separate(struct stay_calls *calls);
/* Orders the list by terms and start time, so that overlapping calls are adjacent. Call this after
 * the last count, and before a stay is added up. */
void stay_calls_sort(struct stay_calls *calls);
void stay_calls_clear(struct stay_calls *calls);

#endif
