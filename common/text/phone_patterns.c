#include "common/text/phone_patterns.h"

#include <string.h>

#define ANY_NUMBER "[1-9]XXXXXXXxxxxxxx"

/* Sorted by country; the first match applies. A pattern takes precedence over a foreign number
 * that lacks its "+", so it must rarely match one. That rules out Singapore's 1800 123 4567. */
static const struct phone_pattern patterns[] = {
    /* Italy: older mobiles */
    {39, PATTERN_DIALED, "3[2-468]XXXXXXX", "39"},
    {39, PATTERN_DIALED, "8[09]XXXXXXX", "39"},
    {39, PATTERN_DIALED, "84[078]XXXXXX", "39"},
    /* Peru */
    {51, PATTERN_EXIT, "(19XX00)" ANY_NUMBER, ""},
    /* Mexico: prefixes in use until 2019 */
    {52, PATTERN_REGULAR, "(1)XXXXXXXXXX", "52"},
    {52, PATTERN_REGULAR, "(01)XXXXXXXXXX", "52"},
    {52, PATTERN_REGULAR, "(04[45])XXXXXXXXXX", "52"},
    /* Argentina: mobiles */
    {54, PATTERN_REGULAR, "11(15)XXXXXXXX", "549"},
    {54, PATTERN_REGULAR, "[23]XX(15)XXXXXXX", "549"},
    {54, PATTERN_REGULAR, "[23]XXX(15)XXXXXX", "549"},
    /* Brazil: carrier codes */
    {55, PATTERN_REGULAR, "([1-9]X)[1-9][1-9][2-9]XXXXXXXx", "55"},
    {55, PATTERN_DIALED, "[34]00XXXXX", "55"},
    {55, PATTERN_DIALED, "(55)[3589]00XXXXXX", "55"},
    {55, PATTERN_EXIT, "(001[245])" ANY_NUMBER, ""},
    {55, PATTERN_EXIT, "(00[234]1)" ANY_NUMBER, ""},
    /* Chile */
    {56, PATTERN_DIALED, "600XXXXXXX", "56"},
    {56, PATTERN_EXIT, "(1XX0)" ANY_NUMBER, ""},
    /* Colombia: carrier codes */
    {57, PATTERN_REGULAR, "([579])[36]XXXXXXXXX", "57"},
    {57, PATTERN_EXIT, "(007)" ANY_NUMBER, ""},
    /* Malaysia */
    {60, PATTERN_DIALED, "1[3678]00XXXXXX", "60"},
    /* Australia */
    {61, PATTERN_DIALED, "1[389]0XXXXXXX", "61"},
    {61, PATTERN_EXIT, "(001[4-9])" ANY_NUMBER, ""},
    /* Indonesia */
    {62, PATTERN_EXIT, "(00[17])" ANY_NUMBER, ""},
    /* Philippines */
    {63, PATTERN_DIALED, "1800XXXXXXXXx", "63"},
    /* Singapore */
    {65, PATTERN_EXIT, "(001)" ANY_NUMBER, ""},
    {65, PATTERN_EXIT, "(0[12]X)" ANY_NUMBER, ""},
    /* Thailand */
    {66, PATTERN_DIALED, "1[89]00XXXXXX", "66"},
    {66, PATTERN_EXIT, "(007)" ANY_NUMBER, ""},
    /* South Korea */
    {82, PATTERN_DIALED, "1[568]XXXXXX", "82"},
    {82, PATTERN_EXIT, "(001)" ANY_NUMBER, ""},
    /* China */
    {86, PATTERN_DIALED, "[48]00XXXXXXX", "86"},
    /* Turkey */
    {90, PATTERN_DIALED, "444XXXX", "90"},
    /* Benin: numbers in use until 2024 */
    {229, PATTERN_DIALED, "[24-9]XXXXXXX", "229"},
    /* Mauritius */
    {230, PATTERN_EXIT, "(020)" ANY_NUMBER, ""},
    /* Cape Verde */
    {238, PATTERN_EXIT, "(0)" ANY_NUMBER, ""},
    /* Gabon */
    {241, PATTERN_REGULAR, "(0)[167]XXXXXXX", "241"},
    /* Somalia */
    {252, PATTERN_DIALED, "[1-9]XXXXXXx", "252"},
    {252, PATTERN_DIALED, "[679]XXXXXXXX", "252"},
    /* Tanzania */
    {255, PATTERN_EXIT, "(000)" ANY_NUMBER, ""},
    /* Uganda */
    {256, PATTERN_EXIT, "(000)" ANY_NUMBER, ""},
    /* Luxembourg */
    {352, PATTERN_DIALED, "(352)[2-9]XXXXXxx", "352"},
    /* Ireland */
    {353, PATTERN_DIALED, "1[58]XXXXXXXX", "353"},
    /* Finland */
    {358, PATTERN_EXIT, "(99[049])" ANY_NUMBER, ""},
    /* Lithuania: the former trunk prefix */
    {370, PATTERN_DIALED, "(8)[3-9]XXXXXXX", "370"},
    /* Belarus */
    {375, PATTERN_DIALED, "(80)[1-4]XXXXXXXX", "375"},
    {375, PATTERN_DIALED, "(0)[1-4]XXXXXXXX", "375"},
    {375, PATTERN_DIALED, "(8)80[13]XXXXXXX", "375"},
    {375, PATTERN_DIALED, "(8)902XXXXXXX", "375"},
    /* Andorra */
    {376, PATTERN_DIALED, "(376)XXXXXX", "376"},
    /* Liechtenstein */
    {423, PATTERN_DIALED, "[2-9]XXXXXX", "423"},
    {423, PATTERN_DIALED, "6[4-69]XXXXXXX", "423"},
    /* El Salvador */
    {503, PATTERN_DIALED, "[89]00XXXX", "503"},
    /* Costa Rica */
    {506, PATTERN_DIALED, "[89]00XXXXXXX", "506"},
    /* Bolivia: carrier codes */
    {591, PATTERN_REGULAR, "(1X)[2-7]XXXXXXX", "591"},
    {591, PATTERN_DIALED, "800XXXXXX", "591"},
    {591, PATTERN_EXIT, "(001X)" ANY_NUMBER, ""},
    /* Guyana */
    {592, PATTERN_EXIT, "(001)" ANY_NUMBER, ""},
    /* Uruguay */
    {598, PATTERN_EXIT, "(01[3-9]X)" ANY_NUMBER, ""},
    /* Palau */
    {680, PATTERN_EXIT, "(01[12])" ANY_NUMBER, ""},
    /* Niue */
    {683, PATTERN_DIALED, "(683)XXXX", "683"},
    /* Samoa */
    {685, PATTERN_DIALED, "(685)XXXXXxx", "685"},
    {685, PATTERN_EXIT, "(0)" ANY_NUMBER, ""},
    /* Kiribati */
    {686, PATTERN_DIALED, "[37]XXXXXXX", "686"},
    {686, PATTERN_DIALED, "6[235]XXXXXX", "686"},
    /* Tokelau */
    {690, PATTERN_DIALED, "(690)XXXX", "690"},
    /* Marshall Islands */
    {692, PATTERN_EXIT, "(011)" ANY_NUMBER, ""},
    /* Hong Kong */
    {852, PATTERN_DIALED, "800XXXXXX", "852"},
    {852, PATTERN_EXIT, "(001)" ANY_NUMBER, ""},
    /* Cambodia */
    {855, PATTERN_DIALED, "1[89]00XXXXXX", "855"},
    {855, PATTERN_EXIT, "(00[17])" ANY_NUMBER, ""},
    /* Taiwan */
    {886, PATTERN_EXIT, "(007)" ANY_NUMBER, ""},
    {886, PATTERN_EXIT, "(019)" ANY_NUMBER, ""},
    /* Maldives */
    {960, PATTERN_DIALED, "[89]00XXXXXXX", "960"},
    /* Kuwait */
    {965, PATTERN_DIALED, "18XXXXX", "965"},
    /* Saudi Arabia */
    {966, PATTERN_DIALED, "800XXXXXXX", "966"},
    /* Palestine */
    {970, PATTERN_DIALED, "1[78]00XXXXXX", "970"},
    /* Israel */
    {972, PATTERN_DIALED, "1[5789]XXXXXXXX", "972"},
    {972, PATTERN_EXIT, "(01[2-9])" ANY_NUMBER, ""},
    /* Qatar */
    {974, PATTERN_DIALED, "800XXXX", "974"},
    /* Mongolia */
    {976, PATTERN_DIALED, "[5-9]XXXXXXX", "976"},
    /* Nepal: mobiles */
    {977, PATTERN_DIALED, "9[78]XXXXXXXX", "977"},
    {977, PATTERN_DIALED, "96[1-3]XXXXXXX", "977"},
    /* Uzbekistan: the former trunk prefix */
    {998, PATTERN_DIALED, "(8)[35-9]XXXXXXXX", "998"},
    {998, PATTERN_EXIT, "(810)" ANY_NUMBER, ""},
};

const struct phone_pattern *phone_patterns_of(unsigned country, size_t *count)
{
    const struct phone_pattern *first = patterns,
                               *end = patterns + sizeof patterns / sizeof *patterns;

    while (first < end && first->country < country)
        first++;
    *count = 0;
    while (first + *count < end && first[*count].country == country)
        (*count)++;
    return first;
}

/* Returns true if the element at *pattern matches `digit`. Moves *pattern to the element's
 * last character. */
static bool matches(const char **pattern, char digit)
{
    const char *at = *pattern;
    bool found = false;

    if (*at != '[')
        return *at == 'X' || *at == 'x' || *at == digit;
    for (at++; *at != ']'; at++)
        found |= *at == '-' ? digit > at[-1] && digit < at[1] : digit == *at;
    *pattern = at;
    return found;
}

/* Matches `from` against the pattern and appends it to to[0..len). The digits in parentheses
 * are dropped or, with `restore`, inserted. */
static bool rewrite(const char *pattern, const char *from, bool restore,
                    char to[PHONE_SIZE], size_t len)
{
    bool in_parentheses = false;

    for (; *pattern != '\0' && (*pattern != 'x' || *from != '\0'); pattern++) {
        if (*pattern == '(' || *pattern == ')') {
            in_parentheses = *pattern == '(';
            continue;
        }
        const char *digit = in_parentheses && restore ? pattern : from++;

        if (*digit < '0' || *digit > '9' || !matches(&pattern, *digit) ||
            len == PHONE_SIZE - 1)
            return false;
        if (restore || !in_parentheses)
            to[len++] = *digit;
    }
    to[len] = '\0';
    return *from == '\0';
}

bool phone_pattern_apply(const struct phone_pattern *p, const char *digits,
                         char number[PHONE_SIZE])
{
    return rewrite(p->pattern, digits, false, number,
                   (size_t)(stpcpy(number, p->prefix) - number));
}

bool phone_pattern_reverse(const struct phone_pattern *p, const char *number,
                           char digits[PHONE_SIZE])
{
    const size_t len = strlen(p->prefix);

    return strncmp(number, p->prefix, len) == 0 &&
           rewrite(p->pattern, number + len, true, digits, 0);
}
