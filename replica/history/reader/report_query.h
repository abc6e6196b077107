/* replica/history/reader/report_query.h: Computes a report from the log. Errors go to the
 * host. */
#ifndef REPLICA_HISTORY_READER_REPORT_QUERY_H
#define REPLICA_HISTORY_READER_REPORT_QUERY_H
#include "replica/history/reader/event_query.h"
#include "replica/history/report.h"

/* Zero-initialize it, and set the members of the first group. */
struct report_query {
    struct event_query events; /* its options, kinds and names; not open yet */
    struct report report;      /* its member `by` */
    uint64_t period;           /* of the quota to select; 0 selects all events */
    bool sums_keys;            /* all keys share one row, which has no maximum */
    size_t max_rows;           /* the query stops once it has more; 0 for no limit */
    /* Returns when the oldest slot of the name that is still in use was acquired: UINT64_MAX if
     * there is none, and 0 if that is unknown. Its argument is that of the host. */
    uint64_t (*oldest_slot_ms)(void *arg);

    bool out_of_memory;
};

/* Opens the log. Call report_query_close() in any case. */
enum err report_query_open(struct report_query *q);
/* Computes q->report. now_ms is 0 if the node is stopped. */
enum err report_query_run(struct report_query *q, struct history_range range,
                          uint64_t now_ms);
/* Returns true if the report has more than max_rows rows, and may lack some. */
bool report_query_has_too_many_rows(const struct report_query *q);
void report_query_close(struct report_query *q);

#endif
