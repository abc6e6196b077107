#include "common/import/home_prefixes.h"

#include <string.h>

#include "common/base/minmax.h"
#include "common/text/phone.h"

enum {
    NORTH_AMERICA = 1,
    RUSSIA = 7,
    COUNTRY_DIGITS_MAX = 3,
    AREA_CODE_DIGITS = 3,
    /* An office's extensions, such as 1201 and 1305, start with fewer different digits. */
    SCATTERED_ZONES = 4,
    /* The largest average distance between the extensions of one block. */
    EXTENSION_DISTANCE = 3,
    EXTENSION_MAX = 99999,
    /* A range of prefixes that differ in their last digit, such as 491801 to 491806. */
    RANGE_CODES_MAX = 10,
};

/* Removes the country code, and any 00 before it, from the key. Returns the code, or 0. */
static unsigned take_country(struct slice *key)
{
    unsigned code = 0;

    if (slice_starts_with(*key, "00"))
        *key = slice_from(*key, 2);
    for (size_t i = 0; i < COUNTRY_DIGITS_MAX && i < key->len && key->at[0] != '0'; i++) {
        code = 10 * code + (unsigned)(key->at[i] - '0');
        if (phone_country_exists(code)) {
            *key = slice_from(*key, i + 1);
            return code;
        }
    }
    return 0;
}

/* Returns the ranges that lists commonly bar or price: premium and other services, mobile
 * networks, and the islands that are dialed like North America at other rates. */
static const char *costly_ranges(unsigned country)
{
    static const struct {
        unsigned country;
        const char *ranges;
    } plans[] = {
        {NORTH_AMERICA, "900 976 242 246 264 268 284 340 345 441 473 649 658 664 670 "
                        "671 684 721 758 767 784 787 809 829 849 868 869 876 939"},
        {RUSSIA, "803 809"},
        {31, "90 84 87"},
        {32, "90 70 78"},
        {33, "89 81 82"},
        {34, "90 803 806 807"},
        {39, "89 84 144 166 199"},
        {41, "90 84 878"},
        {43, "90 93 81 82"},
        {44, "90 91 98 84 87 70 118"},
        {48, "70 801"},
        {49, "900 137 138 180 700 118 15 16 17"},
        {61, "190 13"},
    };

    for (size_t i = 0; i < sizeof plans / sizeof *plans; i++)
        if (plans[i].country == country)
            return plans[i].ranges;
    return "90"; /* the most common range for premium services */
}

/* Returns true if the prefix lies in a costly range, or includes one. */
static bool is_costly(struct slice national, unsigned country)
{
    for (const char *at = costly_ranges(country); national.len > 1 && *at != '\0';) {
        const size_t len = strcspn(at, " ");

        if (memcmp(at, national.at, min_u64(len, national.len)) == 0)
            return true;
        at += len + (at[len] == ' ');
    }
    return false;
}

static bool starts_with_area_code(struct slice national, unsigned country)
{
    if (country == NORTH_AMERICA || country == RUSSIA)
        return national.len > 0 && national.len % AREA_CODE_DIGITS == 0 &&
               national.at[0] > '1';
    return national.len > 0 &&
           (national.at[0] != '0' || phone_dials_bare_digits(country));
}

void home_prefixes_add(struct home_prefixes *prefixes, struct slice key, unsigned country)
{
    const unsigned code = take_country(&key);

    if (prefixes->country == 0)
        prefixes->country = country != 0 ? country : code;
    if (code == 0 || !starts_with_area_code(key, code))
        return;
    prefixes->costly += is_costly(key, code);
    if (code != prefixes->country)
        return;
    prefixes->shortest =
        prefixes->count > 0 ? min_u64(prefixes->shortest, key.len) : key.len;
    prefixes->longest = max_u64(prefixes->longest, key.len);
    prefixes->zones |= 1U << (key.at[0] - '0');
    prefixes->count++;
}

static bool are_scattered(const struct home_prefixes *prefixes,
                          const struct short_codes *codes)
{
    return prefixes->count == codes->count &&
           __builtin_popcount(prefixes->zones) >= SCATTERED_ZONES &&
           2 * codes->steps < codes->count && 2 * codes->round < codes->count;
}

static bool are_numbered_in_sequence(const struct short_codes *codes)
{
    if (codes->lowest > EXTENSION_MAX && codes->count <= RANGE_CODES_MAX)
        return false;
    return 2 * codes->steps >= codes->count ||
           (codes->count > 1 &&
            codes->highest - codes->lowest < EXTENSION_DISTANCE * codes->count);
}

/* Extensions fall into costly ranges by chance: a few of a list, or a whole block. */
static bool are_costly(const struct home_prefixes *prefixes,
                       const struct short_codes *codes, unsigned country)
{
    if (are_numbered_in_sequence(codes))
        return false;
    if (prefixes->longest >= AREA_CODE_DIGITS)
        return 3 * prefixes->costly >= 2 * codes->count;
    return country != 0 && prefixes->count > 1 && prefixes->costly == codes->count;
}

bool home_prefixes_are_likely(const struct home_prefixes *prefixes,
                              const struct short_codes *codes, unsigned country)
{
    const bool lengths_differ = prefixes->shortest < prefixes->longest;

    if (are_costly(prefixes, codes, country))
        return true;
    if (2 * prefixes->count <= codes->count || prefixes->longest < AREA_CODE_DIGITS)
        return false;
    if (country != 0 && are_scattered(prefixes, codes))
        return true;
    /* A code of one digit says little, because many extensions start with 1 or 7. */
    if (prefixes->country == NORTH_AMERICA || prefixes->country == RUSSIA)
        return false;
    /* Nearly any digits start with some country's code. */
    return lengths_differ && (country != 0 || (prefixes->shortest >= AREA_CODE_DIGITS &&
                                               prefixes->count == codes->count));
}
