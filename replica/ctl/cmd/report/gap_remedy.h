/* replica/ctl/cmd/report/gap_remedy.h: Says what the operator can do about a gap. */
#ifndef REPLICA_CTL_CMD_REPORT_GAP_REMEDY_H
#define REPLICA_CTL_CMD_REPORT_GAP_REMEDY_H
#include "replica/ctl/lib/history/gap_entries.h"

struct gap_remedy {
    const char *cause, *text;
    bool is_dismissible;
};
struct gap_remedy gap_remedy_of(const struct gap_entry *e);

/* Returns a new array of the commands that list the usage of the gap's time: first from each former
 * log that may have it, then from the working directory up to now, and last the former logs' bills. It
 * is empty for another node's gap. If `has_prices`, the bills show charges and labels in any format. */
json_t *gap_remedy_commands(const struct gap_entry *e, bool has_prices);
/* Returns sentences about the logs that those commands read, followed by a space, or "". */
const char *gap_remedy_caveat(const struct gap_entry *e);
/* Returns the words that precede the commands. */
const char *gap_remedy_introduction(const struct gap_entry *e);

#endif
