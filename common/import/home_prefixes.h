/* common/import/home_prefixes.h: Recognizes a list of prefixes that start with the node's
 * country code but lack the +, such as 49900 or 1876. No I/O. */
#ifndef COMMON_IMPORT_HOME_PREFIXES_H
#define COMMON_IMPORT_HOME_PREFIXES_H
#include "common/import/short_codes.h"

/* Zero-initialize it. */
struct home_prefixes {
    unsigned country;         /* the node's calling code, or else that of the first key */
    size_t count;             /* keys that continue this code with a possible area code */
    size_t shortest, longest; /* their digits after the country code */
    unsigned zones;           /* a bit for each digit that follows the country code */
    size_t costly;            /* keys of any country in a range that lists commonly bar */
};

/* Counts a key that short_codes_add() has accepted. `country` is the node's code, or 0. */
void home_prefixes_add(struct home_prefixes *prefixes, struct slice key,
                       unsigned country);
/* Returns true if `codes` have something that extensions lack: they name costly ranges,
 * differ in length, or are scattered over the numbering plan. */
bool home_prefixes_are_likely(const struct home_prefixes *prefixes,
                              const struct short_codes *codes, unsigned country);

#endif
