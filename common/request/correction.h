/* common/request/correction.h: Builds and recognizes a correction: a count that an operator makes, whose
 * amount may be negative and whose tag is its reason. */
#ifndef COMMON_REQUEST_CORRECTION_H
#define COMMON_REQUEST_CORRECTION_H
#include "common/request/msg.h"

/* Returns a request that adds `amount` to the counter `name`, which must be valid. It has a
 * random id. A long reason is truncated. */
struct msg_request correction_request(const char *name, int32_t amount,
                                      const char *reason);
/* Makes the correction apply to the quota that `get` reads. It then points into *get. If the
 * quota has a key, a reason that could pass for a check-out gets a final period. */
void correction_set_quota(struct msg_request *correction, const struct msg_request *get);

/* Returns the hash of an id that the user has chosen in hexadecimal, and of the amount. It returns any other
 * id of a correction unchanged. */
struct id correction_id_for_amount(const struct id *id, int32_t amount);
/* Makes the correction apply to a counter. Only its id shows that it is no call, so that becomes such a hash. */
void correction_set_counter(struct msg_request *correction);

/* For a key without a total, a correction without a period takes the one that was counted last.
 * Returns a warning if that could make a payment expire, or NULL. `periods` is the set of enum
 * name_period that the quota has. */
const char *correction_period_warning(unsigned periods);

enum correction_interface { CORRECTION_HTTP, CORRECTION_TALLYCTL };
/* Derives `id` and `other_id` from a client's idempotency key. The two interfaces derive
 * different ids, which must not change: stored receipts have them. */
void correction_set_key(struct msg_request *correction, enum correction_interface from,
                        const char *key);

/* Returns true if a count, in a message or in the log, is a correction. An id that the user
 * gave in hexadecimal is not marked as one, but a quota stores a receipt for it. The tag
 * never decides, because calls have tags too. */
bool correction_detect(const struct id *id, int64_t amount, bool has_receipt);

#endif
