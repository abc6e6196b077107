/* replica/ctl/cmd/report/report_args.h: The arguments and warnings that tallyctl report and
 * tallyctl statement share. */
#ifndef REPLICA_CTL_CMD_REPORT_REPORT_ARGS_H
#define REPLICA_CTL_CMD_REPORT_REPORT_ARGS_H
#include "replica/ctl/lib/history/history.h"
#include "replica/history/reader/report_query.h"

/* Sets the name, key, period and range from the command line; r->by must be set. With --utc,
 * it changes the time zone of the process. Exits after an error. */
void report_args_parse(struct ctl *ctl, struct report_options *r);
/* Warns of an unknown name and of gaps in the range. Returns the command's exit code. */
enum ctl_exit report_args_warn(struct ctl *ctl, const struct report_options *r,
                               const struct report_result *result);

#endif
