/* common/text/phone_short_numbers.h: The ranges of international numbers that are as short as
 * a local number, in countries whose usual numbers are longer. Used by phone.c. No I/O. */
#ifndef COMMON_TEXT_PHONE_SHORT_NUMBERS_H
#define COMMON_TEXT_PHONE_SHORT_NUMBERS_H
#include <stdbool.h>
#include <stddef.h>

/* Returns true if the digits, which start with a country code, are in such a range. */
bool phone_short_number_exists(const char *digits);
/* Returns true if seven or eight digits may be a country code of `code_len` digits and one of
 * that country's short codes, such as 118999 after 44. */
bool phone_may_be_short_code(const char *digits, size_t code_len);

#endif
