/* replica/ctl/lib/history/event_list.h: Implements --all for tallyctl log and export. */
#ifndef REPLICA_CTL_LIB_HISTORY_EVENT_LIST_H
#define REPLICA_CTL_LIB_HISTORY_EVENT_LIST_H
#include "replica/ctl/lib/ctl.h"

/* Returns true if the command line has --all, or an option that implies it. */
bool event_list_is_requested(const struct ctl *ctl);
/* Prints the selected events, and returns the command's exit code. */
enum ctl_exit event_list_run(struct ctl *ctl, enum table_format format);

#endif
