/* replica/billing/call_change.h: Decides which note a correction of a call stores. It reads the log,
 * so tallyctl and the history process run it, between two requests to the state process
 * (replica/control/requests/calls.c). */
#ifndef REPLICA_BILLING_CALL_CHANGE_H
#define REPLICA_BILLING_CALL_CHANGE_H
#include "replica/history/reader/report_query.h"

/* `change` is the member of that name in the state process's first response. It has "key", and
 * "stored", the value of that key's note. It may have "add", the note of a missing call; "seconds";
 * "to"; and the flags "waive", "undo" and "force".
 *
 * Returns the plan for the second request. That is a refusal, with "type", "error" and perhaps "cause"
 * and "remedy", or else {"key", "value": the note to store, if any, "old_ms": the time of the one that it
 * replaces, "call": the corrected call, if any, "credit": the "phone" and "name" of any total that has
 * paid for it}.
 * Returns NULL if the log cannot be read, and reports that to the host. */
json_t *call_change_plan(struct history_host host, const struct history_node *node,
                         const json_t *change);

#endif
