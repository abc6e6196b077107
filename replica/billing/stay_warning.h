/* replica/billing/stay_warning.h: Says what the desk must know about a stay's bill. No I/O. */
#ifndef REPLICA_BILLING_STAY_WARNING_H
#define REPLICA_BILLING_STAY_WARNING_H
#include "replica/billing/stay_bill.h"

enum { STAY_WARNING_SIZE = 1536 };
/* Returns whole sentences, which are in `text`, or NULL if the bill needs none. Without
 * `with_minutes`, they have no amounts. */
const char *stay_warning(const struct stay *stay, bool with_minutes,
                         char text[STAY_WARNING_SIZE]);

#endif
