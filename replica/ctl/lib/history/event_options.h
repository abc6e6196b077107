/* replica/ctl/lib/history/event_options.h: Builds an event_query from the command line. */
#ifndef REPLICA_CTL_LIB_HISTORY_EVENT_OPTIONS_H
#define REPLICA_CTL_LIB_HISTORY_EVENT_OPTIONS_H
#include "replica/ctl/lib/history/history.h"
#include "replica/history/reader/event_query.h"

/* Initializes the query with the events that --kind, --name and --of select, and opens the
 * log. Prints any error. Call event_query_close() in any case. */
enum ctl_exit event_options_open(struct event_query *q, struct ctl *ctl, event_fn *fn,
                                 void *arg);

#endif
