/* replica/ctl/lib/history/event_options.h: Builds an event_query from the command line. */
#ifndef REPLICA_CTL_LIB_HISTORY_EVENT_OPTIONS_H
#define REPLICA_CTL_LIB_HISTORY_EVENT_OPTIONS_H
#include "replica/ctl/lib/history/history.h"
#include "replica/history/reader/event_query.h"

/* Sets a zero-initialized selection from --since, --until, --month,
 * --node, --tag, --kind, --of, and one of --counter, --notes and --name. Exits after an error. */
void event_options_parse(struct ctl *ctl, struct event_selection *q);
/* Sets only the times of a filter, in the same way. */
void event_options_parse_range(const struct ctl *ctl, struct history_filter *f);
/* Returns true if the command line limits the time. */
bool event_options_have_range(const struct ctl *ctl);
/* Returns the name or pattern of --counter, --notes or --name as it was typed, or NULL. */
const char *event_options_typed_name(const struct ctl *ctl);

/* Call it if the log lacks the selected name. Warns if the running node lacks it too,
 * which may be a typo. `typed` is that name as it was typed, or NULL if all are selected. */
void event_options_check_name(struct ctl *ctl, const char *name, unsigned event_kinds,
                              const char *typed);

#endif
