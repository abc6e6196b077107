/* replica/history/reader/report_query.h: Computes a report from the log. Errors go to the
 * host. */
#ifndef REPLICA_HISTORY_READER_REPORT_QUERY_H
#define REPLICA_HISTORY_READER_REPORT_QUERY_H
#include "replica/history/reader/event_query.h"
#include "replica/history/report.h"

/* Zero-initialize it, and initialize `events` with report_query_add() and this struct. */
struct report_query {
    struct event_query events;
    struct report report; /* the caller sets `by` */
    uint64_t period;      /* of the quota to select; 0 selects all events */
    bool sums_keys;       /* all keys share one row, which has no maximum */
    /* Older segments may be skipped only if this is set. It must not be later than the
     * start of the range, or of any slot that is still in use. */
    uint64_t needed_since_ms;

    bool out_of_memory;
};

/* An event_fn whose `arg` is a struct report_query. */
bool report_query_add(void *arg, const struct event *event);
/* Computes q->report for a name. now_ms is 0 if the node is stopped. */
enum err report_query_run(struct report_query *q, const char *name,
                          struct history_range range, uint64_t now_ms);

#endif
