/* replica/phones/unbilled.h: Notices that a price is set while the outbound rules count no minutes.
 * The node knows that from the terms of each phone's last call. No I/O. */
#ifndef REPLICA_PHONES_UNBILLED_H
#define REPLICA_PHONES_UNBILLED_H
#include <jansson.h>

#include "replica/phones/phone_store.h"

#define UNBILLED_WHAT \
    "calls are not billed, although a price is set, because TALLY_MONTHLY_MINUTES"
#define UNBILLED_REMEDY \
    "set TALLY_MONTHLY_MINUTES=unlimited, or on FreePBX turn on Billing, and reload the dialplan"
#define UNBILLED_MESSAGE                                                                                        \
    "Calls are not billed, although a price is set, because TALLY_MONTHLY_MINUTES was empty at the last call. " \
    "Set it to unlimited in Asterisk, and reload the dialplan."

/* Returns true if that holds for the phone. */
bool unbilled_phone(const struct phone_store *store);
/* Returns true if it holds for the phone whose terms have changed last. */
bool unbilled_site(const struct core *core);
/* Returns the notice for a status that has "not_billed", or NULL. replica/health/notices.h has its form. */
json_t *unbilled_notice(const json_t *status);

#endif
