/* replica/ctl/lib/history/gap_warnings.h: Prints to standard error what a range of history
 * lacks (history/reader/completeness.h). */
#ifndef REPLICA_CTL_LIB_HISTORY_GAP_WARNINGS_H
#define REPLICA_CTL_LIB_HISTORY_GAP_WARNINGS_H
#include "replica/ctl/lib/ctl.h"
#include "replica/history/reader/event_query.h"

/* Call these after reading the log. `typed` is the name as it was typed, or NULL. */

/* Returns CTL_INCOMPLETE if usage is known to be missing, or the error of a request to the
 * node. */
enum ctl_exit gap_warnings_for_report(struct ctl *ctl, const struct event_query *q,
                                      const char *typed);
/* Warns for log and export, whose exit code does not depend on it. Without --since, downtime
 * is left out, and so is all else if the listing starts at --limit or --from. */
void gap_warnings_for_listing(struct ctl *ctl, const struct event_query *q,
                              const char *typed);

#endif
