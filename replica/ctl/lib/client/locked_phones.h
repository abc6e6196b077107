/* replica/ctl/lib/client/locked_phones.h: Fetches the list of locked phones. */
#ifndef REPLICA_CTL_LIB_CLIENT_LOCKED_PHONES_H
#define REPLICA_CTL_LIB_CLIENT_LOCKED_PHONES_H
#include "replica/ctl/lib/ctl.h"

/* Returns an array of {"phone", "since_ms"}, which the caller owns. Returns NULL, and
 * prints nothing, if the node is not running or does not respond. */
json_t *locked_phones_fetch(struct ctl_node *node);

/* Returns true for the list's entry about calls without a phone, which locks nothing. */
bool locked_phones_is_alert(const json_t *lock);
#define NO_PHONE_ALERT \
    "no-phone has spent its daily minutes under the toll fraud cap: check the forwards of incoming calls, and run tallyctl unlock no-phone"

#endif
