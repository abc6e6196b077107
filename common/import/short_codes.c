#include "common/import/short_codes.h"

#include "common/base/minmax.h"
#include "common/text/decimal.h"
#include "common/text/phone.h"

enum { EXCHANGE_DIGITS = 6, AREA_CODE_DIGITS = 3 };

static bool has_price(const struct csv_row *row)
{
    for (size_t i = 0; i < row->used; i++) {
        const struct slice amount =
            slice_from(row->cell[i], slice_span(row->cell[i], "$"));

        if ((slice_starts_with(amount, "0.") || slice_starts_with(amount, "0,")) &&
            slice_span(slice_from(amount, 2), SLICE_DIGITS) > 0)
            return true;
    }
    return false;
}

bool short_codes_add(struct short_codes *codes, struct slice key,
                     const struct csv_row *row)
{
    uint64_t code;

    if (key.len > SHORT_CODE_DIGITS_MAX ||
        !decimal_parse(key.at, key.len, UINT32_MAX, &code))
        return false;
    codes->countries += key.at[0] != '0' && phone_country_exists((unsigned)code);
    codes->round += code % 5 == 0;
    codes->steps += code == codes->previous + 1;
    codes->previous = code;
    codes->lowest = codes->count > 0 ? min_u64(codes->lowest, code) : code;
    codes->highest = max_u64(codes->highest, code);
    codes->count++;
    /* The speed-dial codes from 1 to 19 are one block. */
    if (key.len == 1)
        codes->block[2][1]++;
    else
        codes->block[key.len][key.at[0] - '0']++;
    key = slice_from(key, key.len > EXCHANGE_DIGITS && key.at[0] == '1');
    codes->exchanges +=
        key.len == EXCHANGE_DIGITS && key.at[0] > '1' && key.at[AREA_CODE_DIGITS] > '1';
    codes->rated += has_price(row);
    return true;
}

/* Extensions may equal country codes, such as 220 to 269, but lie close together. */
static bool are_countries(const struct short_codes *codes)
{
    return codes->count > 2 && 10 * codes->countries >= 8 * codes->count &&
           codes->round < codes->count &&
           codes->highest - codes->lowest > 3 * codes->count;
}

bool short_codes_are_evident(const struct short_codes *codes)
{
    return 2 * codes->rated > codes->count || are_countries(codes);
}

bool short_codes_are_likely(const struct short_codes *codes, unsigned country)
{
    size_t largest = 0, second = 0, shortest = SHORT_CODE_DIGITS_MAX, longest = 0;

    if (short_codes_are_evident(codes))
        return true;
    for (size_t len = 1; len <= SHORT_CODE_DIGITS_MAX; len++)
        for (size_t digit = 0; digit < 10; digit++) {
            const size_t count = codes->block[len][digit];

            if (count == 0)
                continue;
            shortest = min_u64(shortest, len);
            longest = len;
            second = max_u64(second, min_u64(largest, count));
            largest = max_u64(largest, count);
        }
    /* Account numbers and PINs are longer than an area code. */
    if (shortest > AREA_CODE_DIGITS + (shortest < longest))
        return country <= 1 && codes->exchanges == codes->count && codes->count > 2;
    /* An office numbers most of its extensions in one or two blocks, such as 200 to 299,
     * and a hotel numbers the rooms of each floor in sequence. */
    return 5 * (largest + second) < 4 * codes->count &&
           3 * codes->steps < 2 * codes->count;
}
