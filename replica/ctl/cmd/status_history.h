/* replica/ctl/cmd/status_history.h: The part of tallyctl status that is about the node's
 * history. The working directory must be the state directory. */
#ifndef REPLICA_CTL_CMD_STATUS_HISTORY_H
#define REPLICA_CTL_CMD_STATUS_HISTORY_H
#include <jansson.h>

/* Adds what tallyctl reads from the files: "old_logs", and for a stopped node "history". */
void status_history_add(json_t *status);
void status_history_print(const json_t *status);

#endif
