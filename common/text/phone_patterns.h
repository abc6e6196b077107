/* common/text/phone_patterns.h: The irregular forms of phone numbers: those that a country's
 * trunk prefix and usual number length do not describe. Used by phone.c. No I/O. */
#ifndef COMMON_TEXT_PHONE_PATTERNS_H
#define COMMON_TEXT_PHONE_PATTERNS_H
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "common/text/phone.h"

enum phone_pattern_kind {
    PATTERN_DIALED, /* matches a domestic number as it was dialed */
    PATTERN_REGULAR, /* matches what follows the country code after regular normalization */
    PATTERN_EXIT,    /* matches an international call as it was dialed */
};

struct phone_pattern {
    uint16_t country;
    enum phone_pattern_kind kind;
    /* X is any digit, [2-57] is one of a set, and x is an optional digit at the end. Digits
     * in parentheses are dropped. */
    const char *pattern;
    const char *prefix; /* prepended to the remaining digits */
};

/* Returns the patterns of a country calling code, and sets *count, which may be 0. */
const struct phone_pattern *phone_patterns_of(unsigned country, size_t *count);

/* Converts `digits` to an international number. Returns false if they do not match. */
bool phone_pattern_apply(const struct phone_pattern *p, const char *digits,
                         char number[PHONE_SIZE]);
/* Reverses phone_pattern_apply(). Returns false if the pattern cannot yield `number`, or if
 * the digits that it drops vary. */
bool phone_pattern_reverse(const struct phone_pattern *p, const char *number,
                           char digits[PHONE_SIZE]);

#endif
