/* common/text/phone_short_numbers.h: The ranges of international numbers that are as short as
 * a local number, in countries whose usual numbers are longer. Used by phone.c. No I/O. */
#ifndef COMMON_TEXT_PHONE_SHORT_NUMBERS_H
#define COMMON_TEXT_PHONE_SHORT_NUMBERS_H
#include <stdbool.h>

/* Returns true if the digits, which start with a country code, are in such a range. */
bool phone_short_number_exists(const char *digits);

#endif
