/* replica/ctl/cmd/report/report_end.h: Checks that a log has what all nodes counted in a
 * report's range. */
#ifndef REPLICA_CTL_CMD_REPORT_REPORT_END_H
#define REPLICA_CTL_CMD_REPORT_REPORT_END_H
#include "replica/ctl/lib/history/event_options.h"

/* Call it after reading the log. Prints the gaps in the range, and returns CTL_INCOMPLETE if
 * usage is known to be missing. */
enum ctl_exit report_check_end(struct ctl *ctl, const struct event_query *query);

#endif
