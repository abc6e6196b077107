#include "common/rules/number_format.h"

#include <string.h>

#include "common/base/minmax.h"
#include "common/text/phone.h"

enum { COUNTRY_CODE_MAX = 3, EXIT_CODE_MAX = 4, SERVICE_CODE = 3 }; /* digits */

bool number_is_international(struct slice digits, unsigned country)
{
    char prefix[PHONE_SPELLING_SIZE];

    return phone_parse_prefix(digits.at, min_u64(digits.len, EXIT_CODE_MAX), country,
                              prefix) &&
           prefix[0] == '+';
}

/* Returns what follows the country code in the canonical `number`, or NULL if the digits are no
 * number of this country. */
static const char *parse_domestic(struct slice digits, unsigned country,
                                  char number[PHONE_SIZE])
{
    char national[PHONE_SPELLING_SIZE];

    if (phone_parse(digits.at, digits.len, country, number) != PHONE_NUMBER ||
        !phone_national(number, country, national))
        return NULL;
    /* North America's area codes and exchanges begin with neither 0 nor 1. */
    if (country == 1 &&
        (!phone_may_be_international(number) || national[0] < '2' || national[3] < '2'))
        return NULL;
    return number + 1 + (country >= 10) + (country >= 100);
}

bool number_is_complete(struct slice digits, unsigned country)
{
    char number[PHONE_SIZE];

    return number_is_international(digits, country) ||
           parse_domestic(digits, country, number) != NULL;
}

/* Returns true if the number cannot begin with a carrier's code. In national format, only its
 * length shows that: Germany's 030 7654321 and 01013 7654321 look alike. */
static bool is_certainly_domestic(struct slice digits, unsigned country)
{
    char number[PHONE_SIZE], by_length[PHONE_SIZE];
    const char *national = parse_domestic(digits, country, number);

    if (national == NULL)
        return false;
    if (number_is_international(digits, country))
        return true;
    /* Bare digits may be an access code and a short number. */
    if (digits.len == strlen(national) &&
        (!phone_dials_bare_digits(country) || *national == '1'))
        return false;
    return phone_may_be_international(number) &&
           phone_parse_regular(national, strlen(national), country, by_length) ==
               PHONE_NUMBER &&
           strcmp(by_length, number) == 0;
}

static bool ends_with(struct slice text, struct slice end)
{
    return text.len >= end.len &&
           memcmp(text.at + text.len - end.len, end.at, end.len) == 0;
}

/* Returns true for the national 0, and for a country code with its international prefix. */
static bool is_dialing_prefix(struct slice text)
{
    static const char *const international[] = {"00", "011", "+", NULL};

    for (const char *const *prefix = international; *prefix != NULL; prefix++)
        if (slice_starts_with(text, *prefix))
            return text.len > strlen(*prefix) &&
                   text.len <= strlen(*prefix) + COUNTRY_CODE_MAX;
    return slice_equals(text, "0");
}

bool number_prefixes_apply(struct slice dialed, struct slice sent, unsigned country)
{
    const struct slice digits = slice_from(sent, sent.at[0] == '+');

    if (dialed.len == 0)
        return true;
    /* Added digits may be a carrier's code, unless they complete a local number. */
    if (ends_with(sent, dialed))
        return !number_is_international(dialed, country) &&
               !is_certainly_domestic(dialed, country) &&
               is_certainly_domestic(sent, country);
    /* Without the national 0 or the country code, an area code would pass for a country code. */
    return sent.at[0] == '0' || !ends_with(dialed, digits) ||
           !is_dialing_prefix((struct slice){dialed.at, dialed.len - digits.len});
}

/* Returns true for a service number that nobody dials with the national 0. These are short, such
 * as 116117, except for Australia's 1300 and 1800 numbers. */
static bool is_service_number(const char *national, unsigned country)
{
    enum { SHORT_NUMBER_MAX = 6, AUSTRALIA = 61 };

    return strlen(national) <= SHORT_NUMBER_MAX ||
           (country == AUSTRALIA && *national == '1');
}

bool number_entry_spares_local(struct slice entry, struct slice dialed, struct slice sent,
                               unsigned country)
{
    char prefix[PHONE_SPELLING_SIZE], start[PHONE_SPELLING_SIZE], number[PHONE_SIZE];
    const char *national;

    if (dialed.len == 0 || !ends_with(sent, dialed) ||
        !ends_with(entry, (struct slice){"*", 1}) ||
        (national = parse_domestic(sent, country, number)) == NULL)
        return false;
    /* A prefix such as 1900* names a destination, however many digits the trunk has added. */
    return phone_parse_prefix(entry.at, entry.len - 1, country, prefix) &&
           prefix[0] != '+' && phone_prefix_international(prefix, country, start) &&
           strlen(start) < (size_t)(national - number) + SERVICE_CODE &&
           (strlen(start) + dialed.len < strlen(number) ||
            (slice_equals(dialed, national) && is_service_number(national, country)));
}
