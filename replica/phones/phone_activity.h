/* replica/phones/phone_activity.h: Says when and at which nodes a phone has been used, which decides
 * whether its stay may end. No I/O. */
#ifndef REPLICA_PHONES_PHONE_ACTIVITY_H
#define REPLICA_PHONES_PHONE_ACTIVITY_H
#include "replica/phones/phone_facts.h"

/* Returns true if the rules have just allowed a call that has not ended, and the phone has had no
 * count or refusal since. If Asterisk does not report the end, that lasts for PHONE_RINGING_MS. */
bool phone_may_be_ringing(const struct phone_store *store,
                          const struct phone_facts *facts);

/* Replaces the change in a worker's write of PHONE_NOTE_DIALED with the resulting number of calls,
 * which is a static text. */
void phone_count_ringing(const struct core *core, struct msg_request *write);

/* Returns true if the phone has no total, and none has changed since the check-out in `note`. */
bool phone_stay_is_empty(const struct phone_store *store, const struct stay_note *note);

/* Returns false unless the balance has a period, and one correction can clear it. */
bool phone_balance_as_other(const struct phone_balance *b, struct stay_other *total);
/* Returns true if the phone has totals under the fraud cap, but no lock. It sets totals[] to them. */
bool phone_has_only_fraud_count(const struct phone_store *store,
                                struct stay_other totals[STAY_FRAUD_TOTALS]);

/* Returns true if `node` wrote the phone's terms, or one of the totals that its check-out concerns.
 * A `node` of NULL means any other than this one. */
bool phone_is_used_at(const struct phone_store *store, const struct stay_quota *billed,
                      const struct public_key *node);

#endif
