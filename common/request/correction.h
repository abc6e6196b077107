/* common/request/correction.h: Builds a correction: a count that an operator makes, whose
 * amount may be negative and whose tag is its reason. */
#ifndef COMMON_REQUEST_CORRECTION_H
#define COMMON_REQUEST_CORRECTION_H
#include "common/request/msg.h"

/* Returns a request that adds `amount` to the counter `name`, which must be valid. It has a
 * random id. A long reason is truncated. */
struct msg_request correction_request(const char *name, int32_t amount,
                                      const char *reason);
/* Makes the correction apply to the quota that `get` reads. It then points into *get. */
void correction_set_quota(struct msg_request *correction, const struct msg_request *get);

#endif
