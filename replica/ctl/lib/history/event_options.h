/* replica/ctl/lib/history/event_options.h: Builds an event_query from the command line. */
#ifndef REPLICA_CTL_LIB_HISTORY_EVENT_OPTIONS_H
#define REPLICA_CTL_LIB_HISTORY_EVENT_OPTIONS_H
#include "replica/ctl/lib/history/history.h"
#include "replica/history/reader/event_query.h"

/* Sets the options, kinds and names of a zero-initialized query from --since, --until, --month,
 * --node, --tag, --kind, --of, and one of --counter, --notes and --name. Prints any error. */
enum ctl_exit event_options_parse(struct ctl *ctl, struct event_query *q);
/* Returns true if the command line limits the time. */
bool event_options_have_range(const struct ctl *ctl);
/* Returns the name or pattern of --counter, --notes or --name as it was typed, or NULL. */
const char *event_options_typed_name(const struct ctl *ctl);

/* Call it after reading. Warns if neither the log nor the running node has the query's name,
 * which may be a typo. `typed` is that name as it was typed, or NULL if all are selected. */
void event_options_check_name(struct ctl *ctl, const struct event_query *q,
                              const char *typed);

#endif
