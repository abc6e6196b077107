/* replica/ctl/lib/history/all_events.h: Implements --all for tallyctl log and export. */
#ifndef REPLICA_CTL_LIB_HISTORY_ALL_EVENTS_H
#define REPLICA_CTL_LIB_HISTORY_ALL_EVENTS_H
#include "replica/ctl/lib/ctl.h"

/* Returns true if the command line has --all, or an option that implies it. */
bool all_events_requested(const struct ctl *ctl);
/* Prints the selected events, and returns the command's exit code. with_author adds the
 * column `by` to CSV; JSON always has that member. */
enum ctl_exit all_events_run(struct ctl *ctl, enum table_format format, bool with_author);

#endif
