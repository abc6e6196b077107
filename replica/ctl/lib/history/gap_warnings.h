/* replica/ctl/lib/history/gap_warnings.h: Prints to standard error what a range of history
 * lacks (history/reader/completeness.h). */
#ifndef REPLICA_CTL_LIB_HISTORY_GAP_WARNINGS_H
#define REPLICA_CTL_LIB_HISTORY_GAP_WARNINGS_H
#include "replica/ctl/lib/ctl.h"
#include "replica/history/reader/report_query.h"

/* In these functions, `typed` is the name as it was typed, or NULL. */

/* Returns the start of the current day or month if `name` dates from it, and otherwise 0. */
uint64_t gap_warnings_name_since_ms(const char *name, const char *typed);
/* Returns CTL_INCOMPLETE if usage is known to be missing. */
enum ctl_exit gap_warnings_for_report(const struct ctl *ctl,
                                      const struct history_filter *filter,
                                      const struct report_result *result);
/* Warns for log and export, whose exit code does not depend on it. Without --since, downtime
 * is left out, and so is all else if the listing starts at --limit or --from. */
void gap_warnings_for_listing(struct ctl *ctl, const struct event_query *q,
                              const char *typed);

#endif
