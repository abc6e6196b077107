/* replica/history/reader/event_tail.h: Finds the last events that a query selects. Its cost
 * depends on how far back those are, and not on the length of the log. */
#ifndef REPLICA_HISTORY_READER_EVENT_TAIL_H
#define REPLICA_HISTORY_READER_EVENT_TAIL_H
#include "replica/history/reader/event_query.h"

/* Zero-initialize it, and set the first two members. */
struct event_tail {
    struct event_query *query; /* open, and not read yet */
    uint64_t wanted;           /* how many events; at least 1 */

    size_t count; /* how many have been found, up to `wanted` */
    /* The remaining members are private. */
    struct kept_event **ring;
    size_t capacity;
    uint64_t seen;
    bool located; /* a read has found where the tail begins */
    bool out_of_memory;
};

/* Collects the last events of the range. Another call continues to the end of a later range. */
enum err event_tail_read(struct event_tail *tail, const struct history_range *range);
/* Passes the events to the query's callback, oldest first. The query can then read on. */
void event_tail_deliver(struct event_tail *tail);
void event_tail_clear(struct event_tail *tail);

#endif
