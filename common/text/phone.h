/* common/text/phone.h: Normalizes phone numbers as sent by carriers or typed by users. No
 * I/O.
 * The canonical form is the international number (ITU-T E.164) without a "+". "+49 30
 * 1234567", "0049301234567" and "49301234567" all become "49301234567", and so does "030
 * 1234567" if the node's country is set to 49. */
#ifndef COMMON_TEXT_PHONE_H
#define COMMON_TEXT_PHONE_H
#include <stdbool.h>
#include <stddef.h>

enum {
    PHONE_SIZE = 15 + 1, /* buffer size for a canonical number and its NUL */
    PHONE_SPELLINGS = 3,
    PHONE_MISREADINGS = 2,
    PHONE_SPELLING_SIZE = PHONE_SIZE + 2,
};

enum phone_kind {
    PHONE_NONE,   /* not a phone number, or too short to be recognized as one */
    PHONE_NUMBER, /* a recognized phone number */
    PHONE_HIDDEN, /* placeholder for a withheld number: zeros, "+266696687" */
};

/* Returns true if `country` is a known country calling code, such as 49. */
bool phone_country_exists(unsigned country);

/* Parses `text` as a phone number. `country` is the node's country calling code, which is
 * added to national numbers; if it is 0 (unknown), they are left as they are. The
 * canonical form is written to `number` only if the result is PHONE_NUMBER. */
enum phone_kind phone_parse(const char *text, size_t len, unsigned country,
                            char number[PHONE_SIZE]);

/* The two steps of phone_parse(). The first accepts only the forms in phone_patterns.c, and
 * only if they are written like a phone number. The second applies the country's trunk prefix
 * and usual number length, which is all that releases up to 0.2.0 do. */
bool phone_parse_irregular(const char *text, size_t len, unsigned country,
                           char number[PHONE_SIZE]);
enum phone_kind phone_parse_regular(const char *text, size_t len, unsigned country,
                                    char number[PHONE_SIZE]);
/* Lists what phone_parse_regular() makes of the irregular national forms of the canonical
 * `number`, except for those with a carrier code. Returns how many it wrote. */
size_t phone_misreadings(const char *number, unsigned country,
                         char misread[PHONE_MISREADINGS][PHONE_SIZE]);

/* Lists the other formats in which carriers may send the canonical `number`: with "+",
 * with "00", and as a national number. Returns how many it wrote. */
size_t phone_spellings(const char *number, unsigned country,
                       char spelling[PHONE_SPELLINGS][PHONE_SPELLING_SIZE]);

/* Returns true if a text that phone_parse_regular() accepts is also written like a phone
 * number, and not like an IP address, a date, a version or a serial number. */
bool phone_is_plain(const char *text, size_t len, unsigned country);

/* Writes the national form of an international number or prefix. Returns false if it does
 * not belong to `country`, or if that form is empty. */
bool phone_national(const char *number, unsigned country,
                    char national[PHONE_SPELLING_SIZE]);
/* Returns true if the canonical `number` has its country's trunk prefix 0 after the country
 * code, as in "+44 020 7946 0104". phone_parse() removes it only for the node's country. */
bool phone_has_trunk_zero(const char *number);
/* Returns true if the digits are a country code and a number of that country's length. */
bool phone_may_be_international(const char *digits);
/* Returns true if digits without any prefix are too short for a foreign number, and so are a
 * local number without its area code. `country` followed by a short code is not local. */
bool phone_is_local(const char *digits, unsigned country);
/* Returns true if the national numbers of `country` need no leading 0, so that they
 * resemble international numbers without their "+". */
bool phone_dials_bare_digits(unsigned country);

/* Parses the start of a phone number, such as "0900" or "+49 900". Writes it without
 * separators, and with "+" in place of an international call prefix. Returns false if the
 * text is something else. */
bool phone_parse_prefix(const char *text, size_t len, unsigned country,
                        char prefix[PHONE_SPELLING_SIZE]);
/* Converts a result of phone_parse_prefix() to international digits. Returns false for a
 * national prefix if `country` is unknown. */
bool phone_prefix_international(const char *prefix, unsigned country,
                                char number[PHONE_SPELLING_SIZE]);

#endif
