/* common/rules/number_format.h: Decides whether a dialed number has a format that a barred list
 * can match. No I/O. `country` is the node's calling code, or 0. No carrier's code is known here. */
#ifndef COMMON_RULES_NUMBER_FORMAT_H
#define COMMON_RULES_NUMBER_FORMAT_H
#include "common/text/slice.h"

/* Returns true if the digits begin with "+" or an international call prefix. */
bool number_is_international(struct slice digits, unsigned country);
/* Returns true for a number in international format, or in national format with its area code. */
bool number_is_complete(struct slice digits, unsigned country);
/* Returns true if prefixes may be compared with `sent`, which a trunk's dial rules have made of
 * `dialed`. Only `dialed` may be empty. */
bool number_prefixes_apply(struct slice dialed, struct slice sent, unsigned country);
/* Returns true if `entry`, which matches `sent`, does so only because the trunk has completed a
 * local or service number, and does not name its area code. Prefixes such as 0* and 1* bar
 * long-distance calls. One in international format names a destination, so it is never such an
 * entry. */
bool number_entry_spares_local(struct slice entry, struct slice dialed, struct slice sent,
                               unsigned country);

#endif
