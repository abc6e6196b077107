/* replica/history/stay_calls.h: Groups a phone's counts by the call id in their tags. No I/O. */
#ifndef REPLICA_HISTORY_STAY_CALLS_H
#define REPLICA_HISTORY_STAY_CALLS_H
#include "common/request/call_details.h"
#include "replica/history/event.h"

/* Successive calls from one channel have the same id, and so are one item. */
struct stay_call {
    char id[CALL_ID_KEPT_BYTES + 1]; /* "" for all counts without an id */
    /* It may be one leg of a call through a Local channel, whose other leg has another id. */
    bool may_be_leg;
    size_t last_event; /* 1 + an index into stay_log.event, or 0 */
    struct stay_call *next;
};

enum { STAY_UNMATCHED_MAX = 16 };

/* A count of credit or minutes, and the time that it covers. */
struct stay_count {
    struct stay_call *call; /* NULL in an empty slot */
    uint64_t start_ms, end_ms;
    bool is_minutes;
};

/* Zero-initialize it. */
struct stay_calls {
    struct stay_call *list;
    struct hashed_call *table;
    /* A ring of the latest counts that have an id, and no count of the other kind with that id. */
    struct stay_count unmatched[STAY_UNMATCHED_MAX];
    size_t next_slot;
};

/* Returns the call of the next count in the log, or NULL if out of memory. */
struct stay_call *stay_calls_add(struct stay_calls *calls, const struct event *count);
/* Records that a new call has begun since the last count. */
void stay_calls_separate(struct stay_calls *calls);
void stay_calls_clear(struct stay_calls *calls);

#endif
