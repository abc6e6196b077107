#include "common/import/key_cell.h"

#include <arpa/inet.h>
#include <string.h>

#include "common/base/minmax.h"
#include "common/request/key_shape.h"
#include "common/text/name.h"
#include "common/text/phone.h"

enum {
    BOUND_DIGITS_MIN = 3,         /* of the lower bound of a range */
    LOCAL_DIGITS_MIN = 7,         /* of a number without its area code */
    NATIONAL_DIGITS_MIN = 9,      /* with its area code */
    INTERNATIONAL_DIGITS_MIN = 11 /* with a country code, but without + or 00 */
};

/* ---- one number ---- */

/* Returns the length of the punctuation mark that starts `text`, or 0. */
static size_t punctuation_len(struct slice text)
{
    if ((unsigned char)text.at[0] < 0x80)
        return text.at[0] != '\0' && strchr(" -()/.", text.at[0]) != NULL;
    /* These are the dashes and thin spaces, the minus sign, and the no-break space. */
    if (text.len >= 3 &&
        (memcmp(text.at, "\xe2\x80", 2) == 0 || memcmp(text.at, "\xe2\x88\x92", 3) == 0))
        return 3;
    return text.len >= 2 && memcmp(text.at, "\xc2\xa0", 2) == 0 ? 2 : 0;
}

struct slice key_cell_digits(struct slice cell, char digits[KEY_CELL_DIGITS_SIZE])
{
    size_t len = 0;

    digits[0] = '\0';
    for (size_t used; cell.len > 0; cell = slice_from(cell, used)) {
        const char c = cell.at[0];
        const bool is_kept =
            is_digit(c) || (c == '+' && len == 0) || (c == '*' && cell.len == 1);

        used = is_kept ? 1 : punctuation_len(cell);
        if (used == 0 || len + 1 == KEY_CELL_DIGITS_SIZE)
            return (struct slice){"", 0};
        if (is_kept) {
            digits[len++] = c;
            digits[len] = '\0';
        } else if (slice_starts_with(cell, "(0)") &&
                   (digits[0] == '+' || strncmp(digits, "00", 2) == 0)) {
            used = strlen("(0)"); /* It is dialed only within the country. */
        }
    }
    return (struct slice){digits, len};
}

/* `number` starts with a country code. No North American area code or exchange starts with 0 or 1. */
static bool is_possible(const char *number)
{
    const size_t len = strlen(number);

    return len >= NATIONAL_DIGITS_MIN && len < PHONE_SIZE &&
           (number[0] != '1' || (number[1] > '1' && number[4] > '1')) &&
           phone_may_be_international(number);
}

bool key_cell_is_whole(struct slice cell, unsigned country)
{
    char buffer[KEY_CELL_DIGITS_SIZE], number[PHONE_SIZE], national[PHONE_SPELLING_SIZE];
    const struct slice digits = key_cell_digits(cell, buffer);

    if (digits.at[0] == '+' && digits.at[digits.len - 1] != '*' &&
        is_possible(digits.at + 1))
        return true;
    if (digits.len < LOCAL_DIGITS_MIN ||
        phone_parse(digits.at, digits.len, country, number) != PHONE_NUMBER)
        return false;
    if (number[0] == '0')
        return country == 0 && digits.len >= NATIONAL_DIGITS_MIN;
    if (strcmp(number, digits.at) == 0 && digits.len < INTERNATIONAL_DIGITS_MIN &&
        !phone_national(number, country, national))
        return country == 0 && digits.len + 1 == INTERNATIONAL_DIGITS_MIN &&
               number[0] > '1';
    return is_possible(number);
}

/* Returns true for an IPv4 address, a decimal fraction, or a year with a serial number. */
static bool has_other_notation(struct slice cell)
{
    enum { YEAR_DIGITS = 4 };
    const size_t dot = slice_span(cell, SLICE_DIGITS);
    char text[INET_ADDRSTRLEN] = "";
    struct in_addr address;
    struct slice decimals;

    if (dot == YEAR_DIGITS && cell.len > YEAR_DIGITS + 1 + YEAR_DIGITS &&
        slice_starts_with(cell, "20") &&
        slice_span(slice_from(cell, dot + 1), SLICE_DIGITS) == cell.len - dot - 1)
        return true;
    if (dot == 0 || dot == cell.len || cell.at[dot] != '.')
        return false;
    decimals = slice_from(cell, dot + 1);
    if (slice_span(decimals, SLICE_DIGITS) == decimals.len)
        return dot == 1 || decimals.len <= 2;
    memcpy(text, cell.at, min_u64(cell.len, sizeof text - 1));
    return cell.len < sizeof text && inet_pton(AF_INET, text, &address) == 1;
}

struct slice key_cell_without_extension(struct slice key)
{
    const struct slice number = {key.at, slice_find(key, "xXeE")};
    struct slice rest = slice_from(key, number.len);

    if (rest.len == 0 || number.len == 0 || number.at[number.len - 1] != ' ')
        return key;
    if (slice_starts_with(rest, "ext"))
        rest = slice_from(rest, 3);
    else if (slice_starts_with(rest, "x"))
        rest = slice_from(rest, 1);
    rest = slice_from(rest, slice_span(rest, ". "));
    return rest.len > 0 && slice_span(rest, SLICE_DIGITS) == rest.len &&
                   key_shape_is_phone(slice_trim(number))
               ? slice_trim(number)
               : key;
}

/* ---- several numbers ---- */

static const char separators[] = " /,;|";

/* Returns the length of the whole number that starts `text`, if a separator and another
 * whole number follow it. Otherwise returns 0. */
static size_t first_number_len(struct slice text, unsigned country)
{
    if (key_shape_count_digits(text) < (size_t)2 * LOCAL_DIGITS_MIN ||
        key_cell_is_whole(text, country))
        return 0;
    for (size_t at = LOCAL_DIGITS_MIN; at < min_u64(text.len, KEY_CELL_DIGITS_SIZE);
         at++) {
        const size_t gap = slice_span(slice_from(text, at), separators);
        const struct slice rest = slice_from(text, at + gap);

        if (gap == 0 || slice_span(rest, SLICE_DIGITS "+(") == 0 ||
            !is_digit(text.at[at - 1]) ||
            !key_cell_is_whole((struct slice){text.at, at}, country))
            continue;
        for (size_t end = LOCAL_DIGITS_MIN;
             end <= min_u64(rest.len, KEY_CELL_DIGITS_SIZE); end++)
            if ((end == rest.len || slice_span(slice_from(rest, end), separators) > 0) &&
                key_cell_is_whole((struct slice){rest.at, end}, country))
                return at;
    }
    return 0;
}

/* Returns true if the first line is a key, and not the start of a number that was wrapped. */
static bool is_own_line(struct slice line, struct slice rest)
{
    return key_shape_is_phone(key_cell_without_extension(line)) ||
           (key_shape_is_number(line) &&
            (line.at[line.len - 1] == '*' || line.len == slice_find(rest, "\n")));
}

struct slice key_cell_take(struct slice *cell, bool punctuation, unsigned country)
{
    static const char google[] = " ::: ";
    struct slice key = {cell->at, slice_find(*cell, "\n:")},
                 rest = slice_from(*cell, key.len);
    size_t len;

    if (rest.len > 0 && rest.at[0] == '\n' &&
        is_own_line(slice_trim(key), slice_from(rest, 1)))
        rest = slice_trim(slice_from(rest, 1));
    else if (rest.len > 0 && slice_has_any(key, SLICE_DIGITS) &&
             slice_starts_with(slice_from(*cell, key.len - 1), google))
        rest = slice_from(*cell, key.len - 1 + strlen(google));
    else
        rest = slice_from(*cell, cell->len);
    key = rest.len > 0 ? slice_trim(key) : *cell;
    len = punctuation ? first_number_len(key, country) : 0;
    if (len > 0) {
        key.len = len;
        rest = slice_from(*cell, (size_t)(key.at - cell->at) + len);
        rest = slice_from(rest, slice_span(rest, separators));
    }
    *cell = rest;
    return key;
}

struct slice key_cell_whole_digits(struct slice cell, unsigned country,
                                   char digits[KEY_CELL_DIGITS_SIZE])
{
    char buffer[KEY_SHAPE_SIZE];

    cell = key_cell_without_extension(key_cell_take(&cell, true, country));
    cell = key_shape_clean(cell, buffer);
    if (!key_cell_is_whole(cell, country) || has_other_notation(cell) ||
        key_shape_is_date(cell) || key_shape_of(cell, country) == KEY_SHAPE_JOINED)
        return (struct slice){"", 0};
    return key_cell_digits(cell, digits);
}

/* ---- ranges ---- */

/* The text on both sides of a hyphen, slash or space, seen as the bounds of a range. */
struct bounds {
    char mark;
    struct slice head, tail;
    size_t head_digits, tail_digits;
    size_t group;  /* digits in the head's last group */
    bool ascends;  /* the tail exceeds as many digits at the end of the head */
    size_t shared; /* leading digits that those two have in common */
    bool is_round; /* the head ends in 00 */
    bool is_block; /* they end in 0 and 9 */
};

static struct bounds bounds_at(struct slice cell, size_t at, size_t mark_len)
{
    char head_buffer[KEY_CELL_DIGITS_SIZE], tail_buffer[KEY_CELL_DIGITS_SIZE];
    struct bounds b = {
        .mark = '-', .head = {cell.at, at}, .tail = slice_from(cell, at + mark_len)};
    struct slice from, to;

    if (slice_has_any((struct slice){cell.at + at, mark_len}, "/"))
        b.mark = '/';
    else if (slice_span(slice_from(cell, at), " ") == mark_len)
        b.mark = ' ';
    b.tail.len = slice_find(b.tail, b.mark == ' ' ? " -/*" : "-/*");
    while (b.group < at && is_digit(cell.at[at - b.group - 1]))
        b.group++;
    from = key_cell_digits(b.head, head_buffer);
    to = key_cell_digits(b.tail, tail_buffer);
    from = slice_from(from, slice_span(from, "+"));
    to = slice_from(to, slice_span(to, "+"));
    b.head_digits = from.len;
    b.tail_digits = to.len;
    if (to.len == 0 || to.len > from.len)
        return b;
    from = slice_from(from, from.len - to.len);
    b.ascends = memcmp(from.at, to.at, to.len) < 0;
    b.is_round = to.len >= 2 && memcmp(from.at + to.len - 2, "00", 2) == 0;
    b.is_block = from.at[to.len - 1] == '0' && to.at[to.len - 1] == '9';
    while (b.shared < to.len && from.at[b.shared] == to.at[b.shared])
        b.shared++;
    return b;
}

/* Returns true if the tail could be the upper bound of a range, shortened or not. */
static bool is_near(const struct bounds *b)
{
    return b->ascends && (b->tail_digits <= 2 || b->shared > 0);
}

static bool are_siblings(const struct bounds *b)
{
    return b->ascends && b->head_digits == b->tail_digits && b->shared >= 2;
}

/* Hyphens also divide one prefix, as in 1-900, +44-70 or 212-215. */
static enum key_cell_numbers judge_prefix(const struct bounds *b)
{
    if (are_siblings(b))
        return b->head_digits >= 4 || b->mark == '/' || b->head.at[0] == '+'
                   ? KEY_CELL_RANGE
                   : KEY_CELL_MAYBE_RANGE;
    return b->mark != ' ' && b->ascends && b->head_digits > b->tail_digits &&
                   b->group >= b->tail_digits && b->tail_digits >= 2 &&
                   (b->is_block || b->shared + 1 >= b->tail_digits)
               ? KEY_CELL_MAYBE_RANGE
               : KEY_CELL_ONE;
}

/* Where numbers vary in length, a hyphen also precedes an extension: 089 12345-67. */
static bool may_be_range_of_whole(const struct bounds *b)
{
    return b->mark != ' ' && is_near(b) && b->head_digits >= NATIONAL_DIGITS_MIN &&
           b->group > b->tail_digits &&
           (b->mark == '/' || (b->is_block && b->tail_digits >= 2) || b->shared >= 2 ||
            (b->is_round && b->shared > 0 && b->tail_digits > 2));
}

static enum key_cell_numbers judge_number(const struct bounds *b, struct slice cell,
                                          unsigned country)
{
    const bool is_short = b->head_digits < LOCAL_DIGITS_MIN;

    /* A tail that is no upper bound matters only if it makes the number too long. */
    if ((is_short || (b->head_digits + b->tail_digits <= INTERNATIONAL_DIGITS_MIN + 1 &&
                      !is_near(b))) &&
        !are_siblings(b))
        return KEY_CELL_ONE;
    if (key_cell_is_whole(cell, country))
        return may_be_range_of_whole(b) && key_cell_is_whole(b->head, country)
                   ? KEY_CELL_MAYBE_RANGE
                   : KEY_CELL_ONE;
    if (key_cell_is_whole(b->head, country))
        return b->mark != ' ' && is_near(b) ? KEY_CELL_RANGE : KEY_CELL_MAYBE_RANGE;
    if (!are_siblings(b) || (is_short && b->mark == ' '))
        return KEY_CELL_ONE;
    return !is_short || cell.at[0] == '+' ? KEY_CELL_RANGE : KEY_CELL_MAYBE_RANGE;
}

/* Returns the length of the hyphen, dash, slash, ellipsis or spaces that start `text`. */
static size_t mark_len(struct slice text)
{
    size_t len = slice_span(text, " -/");

    if (slice_starts_with(slice_from(text, len), "\xe2\x80\x93"))
        len += 3;
    else if (slice_starts_with(slice_from(text, len), ".."))
        len += slice_span(slice_from(text, len), ".");
    return len + slice_span(slice_from(text, len), " ");
}

enum key_cell_numbers key_cell_count(struct slice cell, unsigned country)
{
    const bool is_prefix = cell.len > 0 && cell.at[cell.len - 1] == '*';
    const size_t total = key_shape_count_digits(cell);
    enum key_cell_numbers result = KEY_CELL_ONE;

    if (total + is_prefix + slice_starts_with(cell, "+") >= cell.len ||
        slice_span((struct slice){cell.at, 1}, SLICE_DIGITS "+(") == 0)
        return KEY_CELL_ONE;
    if (total >= (size_t)2 * LOCAL_DIGITS_MIN && first_number_len(cell, country) > 0)
        return KEY_CELL_SEVERAL;
    for (size_t at = 1, digits = 0; at < min_u64(cell.len, KEY_CELL_DIGITS_SIZE); at++) {
        struct bounds b;
        size_t len;
        enum key_cell_numbers found;

        digits += is_digit(cell.at[at - 1]);
        if (!is_digit(cell.at[at - 1]) || is_digit(cell.at[at]) ||
            digits < BOUND_DIGITS_MIN)
            continue;
        /* Less than a local number is a bound only among others of its length. */
        len = is_prefix || digits >= LOCAL_DIGITS_MIN || total % digits == 0
                  ? mark_len(slice_from(cell, at))
                  : 0;
        if (len == 0)
            continue;
        b = bounds_at(cell, at, len);
        found = b.tail_digits == 0 ? KEY_CELL_ONE
                : is_prefix        ? judge_prefix(&b)
                                   : judge_number(&b, cell, country);
        result = found > result ? found : result;
    }
    return result != KEY_CELL_ONE && key_shape_is_date(cell) ? KEY_CELL_ONE : result;
}

bool key_cell_is_code_range(struct slice cell)
{
    const size_t at = slice_span(cell, SLICE_DIGITS);
    const struct bounds b = bounds_at(cell, at, mark_len(slice_from(cell, at)));

    return b.ascends && b.head_digits == b.tail_digits &&
           (b.tail_digits <= 2 || b.shared >= 2 || b.is_block);
}
