/* replica/ctl/lib/history/count_record.h: How tallyctl log and export show the event of a
 * counter. */
#ifndef REPLICA_CTL_LIB_HISTORY_COUNT_RECORD_H
#define REPLICA_CTL_LIB_HISTORY_COUNT_RECORD_H
#include "replica/history/event.h"

/* The number that a count got: the one from etcd if that was logged, and otherwise the one that
 * its node computed. */
struct count_number {
    int64_t value;
    const char *status; /* "FINAL", "PROVISIONAL", or "" if unknown */
};
struct count_number count_record_number(const struct event *event);

/* Returns false for a retirement, its reversal, and the denial of a count that has lost a race. */
bool count_record_changes_total(const struct event *event);
void count_record_print_header(void);
void count_record_print(const struct event *event);
/* Returns a new JSON object (see deploy/man/tallyctl-json.5), or NULL if out of memory. */
json_t *count_record_json(const struct event *event);

#endif
