/* common/import/short_codes.h: Distinguishes a list of dialing codes, which match calls only
 * as prefixes, from a list of extensions or identifiers. No I/O. */
#ifndef COMMON_IMPORT_SHORT_CODES_H
#define COMMON_IMPORT_SHORT_CODES_H
#include <stdint.h>

#include "common/import/csv.h"

enum { SHORT_CODE_DIGITS_MAX = 8 };

/* Zero-initialize it. */
struct short_codes {
    size_t count;
    size_t block[SHORT_CODE_DIGITS_MAX + 1][10]; /* by length and first digit */
    size_t exchanges; /* North American area codes with an exchange: 212555 */
    size_t countries; /* codes that are a country calling code */
    size_t round;     /* multiples of 5, as amounts often are */
    size_t steps;     /* codes that exceed the previous one by 1 */
    uint64_t previous, lowest, highest;
    size_t rated; /* codes whose row has a price, such as 0.02 */
};

/* Counts the key of a row, and returns true, if it is a few bare digits. */
bool short_codes_add(struct short_codes *codes, struct slice key,
                     const struct csv_row *row);
/* Returns true for the codes of a rate deck, and for country codes. */
bool short_codes_are_evident(const struct short_codes *codes);
/* Also returns true for other codes that are too scattered for extensions. */
bool short_codes_are_likely(const struct short_codes *codes, unsigned country);

#endif
