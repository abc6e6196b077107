/* replica/ctl/lib/history/gap_warnings.h: Prints to standard error what a range of history
 * lacks (history/reader/completeness.h). */
#ifndef REPLICA_CTL_LIB_HISTORY_GAP_WARNINGS_H
#define REPLICA_CTL_LIB_HISTORY_GAP_WARNINGS_H
#include "replica/ctl/lib/ctl.h"
#include "replica/history/reader/completeness.h"
#include "replica/history/reader/filter.h"

/* Returns a query for the filter's time range. `kinds` has a bit for each event_kind, or is 0
 * for all. `name` is a pattern, or NULL for all. */
struct completeness_query gap_warnings_query(const struct history_filter *filter,
                                             unsigned kinds, const char *name);
/* Adds the time and the state of the peers to the query, and prints the warnings. Returns
 * CTL_INCOMPLETE if usage is known to be missing, or the error of a request to the node. */
enum ctl_exit gap_warnings_for_report(struct ctl *ctl, struct completeness_query query);
/* Warns for log and export, whose exit code does not depend on it. Without --since, downtime
 * is left out, and so is all else if the listing starts at --limit or --from. */
void gap_warnings_for_listing(struct ctl *ctl, const struct history_filter *filter,
                              unsigned kinds, const char *name);

#endif
