/* common/import/short_codes.h: Distinguishes a list of dialing codes, which match calls only
 * as prefixes, from a list of extensions or identifiers. No I/O. */
#ifndef COMMON_IMPORT_SHORT_CODES_H
#define COMMON_IMPORT_SHORT_CODES_H
#include "common/import/columns.h"

enum { SHORT_CODE_DIGITS_MAX = 8 };

/* Zero-initialize it. */
struct short_codes {
    size_t count;
    size_t block[SHORT_CODE_DIGITS_MAX + 1][10]; /* by length and first digit */
    size_t exchanges; /* North American area codes with an exchange: 212555 */
    size_t rated;     /* codes whose row has a price, such as 0.02 */
};

/* Counts the key of a row, and returns true, if it is a few bare digits. */
bool short_codes_add(struct short_codes *codes, struct slice key,
                     const struct csv_row *row);
bool short_codes_are_prefixes(const struct short_codes *codes,
                              const struct columns *columns, unsigned country);

#endif
