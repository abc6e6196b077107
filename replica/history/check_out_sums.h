/* replica/history/check_out_sums.h: Separates what check-outs have cleared from the other
 * corrections in a quota's report. No I/O except for loading the time zone. */
#ifndef REPLICA_HISTORY_CHECK_OUT_SUMS_H
#define REPLICA_HISTORY_CHECK_OUT_SUMS_H
#include "replica/history/report.h"

struct check_out_sums {
    struct report report;       /* of the check-outs' corrections and their reversals */
    struct reversal *reversals; /* a hash table of the reasons that would undo them */
    bool ignores_keys;          /* The report adds up all keys. */
};

struct check_out_sums check_out_sums_begin(enum calendar_unit by, bool ignores_keys);
/* An event_fn for the events that count in the report, in log order. A reversal is recognized only if its
 * check-out has been added. Returns false if out of memory. */
bool check_out_sums_add(void *arg, const struct event *event);
/* Like report_row_json(), but the row's check-outs are in the member "check_outs", and not in
 * "credit_added" or "credit_removed". */
json_t *check_out_sums_row_json(const struct check_out_sums *sums, const struct report *r,
                                const struct report_row *row);
void check_out_sums_clear(struct check_out_sums *sums);

#endif
