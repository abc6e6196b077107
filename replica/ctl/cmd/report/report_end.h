/* replica/ctl/cmd/report/report_end.h: Checks that a log has what all nodes counted up to the
 * end of a report's range. */
#ifndef REPLICA_CTL_CMD_REPORT_REPORT_END_H
#define REPLICA_CTL_CMD_REPORT_REPORT_END_H
#include "replica/ctl/lib/history/event_options.h"

/* Call it after reading the log. Returns CTL_INCOMPLETE, and prints why, if other nodes may
 * have counted something in the range that this node has not received. */
enum ctl_exit report_check_end(struct ctl *ctl, const struct event_query *query);

#endif
