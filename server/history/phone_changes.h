/* server/history/phone_changes.h: Shows the writes of the phones' reserved notes and totals as
 * what happened: a lock, an allowance or a check-out. No I/O. */
#ifndef SERVER_HISTORY_PHONE_CHANGES_H
#define SERVER_HISTORY_PHONE_CHANGES_H
#include "replica/history/event.h"
#include "server/history/rights.h"

bool phone_change_applies(const struct event *event);
/* Terms, deletions and the first step of a check-out are never shown. */
bool phone_change_is_shown(const struct conf_tokens *rights, const struct event *event);
/* Returns the event with "phone_change" instead of the note's value, or NULL if out of memory. */
json_t *phone_change_json(const struct event *event);

/* A toll fraud lock is stored as a count (common/request/phone_lock.h). */
bool phone_change_is_fraud_lock(const struct event *event);
/* Returns such a count with the member "fraud_lock", or NULL if out of memory. */
json_t *phone_change_fraud_lock_json(const struct event *event);

#endif
