/* replica/history/reader/event_query.h: Reads events from the log. Errors go to the host. */
#ifndef REPLICA_HISTORY_READER_EVENT_QUERY_H
#define REPLICA_HISTORY_READER_EVENT_QUERY_H
#include "replica/history/decoder.h"
#include "replica/history/reader/reader.h"

struct event_query {
    struct history history;
    struct decoder decoder;
    uint64_t first_ms, last_ms; /* the earliest and the latest time of the blocks read */
    uint64_t block_end_lsn;     /* of the block whose events are being delivered */
};

/* Initializes a query. Set its filters, and then call history_load(). `fn` gets the events
 * that the decoder selects, and must apply q->history.filter itself. */
void event_query_init(struct event_query *q, struct history_host host, event_fn *fn,
                      void *arg);
/* Reads to the end of the range. Another call continues from there. */
enum err event_query_read(struct event_query *q, const struct history_range *range);
/* Makes the next read start over, and keep its files open for yet another. To see the same
 * files in all reads, also call it before the first. */
void event_query_rewind(struct event_query *q);
/* Returns true if the last read has skipped older segments, without which the events from
 * since_ms on may lack a withdrawal. */
bool event_query_lacks_context(const struct event_query *q, uint64_t since_ms);
void event_query_close(struct event_query *q);

#endif
