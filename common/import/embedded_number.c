#include "common/import/embedded_number.h"

#include <string.h>

#include "common/import/column_titles.h"
#include "common/import/key_cell.h"
#include "common/request/key_shape.h"
#include "common/text/name.h"
#include "common/text/phone.h"

#define QUOTES   "'\"`"
#define BRACKETS "()[]{}<>,;\\"

/* What separates digits from the text on one side of them, from the weakest to the clearest. */
enum boundary {
    BOUNDARY_NONE, /* the digits are part of an identifier */
    BOUNDARY_SLASH,
    BOUNDARY_SPACE, /* also a colon, an equals sign, or the end of the text */
    BOUNDARY_BRACKET,
    BOUNDARY_QUOTE,
};

/* Returns true if the text starts with a guillemet, or a quotation mark from U+2018 to U+201F. */
static bool starts_with_typographic_quote(struct slice text)
{
    return slice_starts_with(text, "\xc2\xab") || slice_starts_with(text, "\xc2\xbb") ||
           (text.len >= 3 && slice_starts_with(text, "\xe2\x80") &&
            ((unsigned char)text.at[2] & 0xf8) == 0x98);
}

/* `text` starts with the nearest character that is not a space, and is empty if there is none. */
static enum boundary classify(struct slice text, bool has_space)
{
    const struct slice first = {text.at, text.len > 0};

    if (slice_has_any(first, QUOTES) || starts_with_typographic_quote(text))
        return BOUNDARY_QUOTE;
    if (slice_has_any(first, BRACKETS))
        return BOUNDARY_BRACKET;
    if (text.len == 0 || has_space || slice_has_any(first, ":="))
        return BOUNDARY_SPACE;
    return text.at[0] == '/' ? BOUNDARY_SLASH : BOUNDARY_NONE;
}

static enum boundary boundary_before(struct slice text, size_t start)
{
    size_t at = start;

    while (at > 0 && text.at[at - 1] == ' ')
        at--;
    if (at == 0)
        return BOUNDARY_SPACE;
    do /* Find the first byte of the UTF-8 character. */
        at--;
    while (at > 0 && ((unsigned char)text.at[at] & 0xc0) == 0x80);
    return classify(slice_from(text, at), text.at[start - 1] == ' ');
}

static enum boundary boundary_after(struct slice text, size_t end)
{
    const size_t spaces = slice_span(slice_from(text, end), " ");

    return classify(slice_from(text, end + spaces), spaces > 0);
}

/* Returns the first digits of the text, with the punctuation that a phone number may have.
 * Returns an empty slice at the end of the text if there are none. */
static struct slice first_digits(struct slice text)
{
    size_t start = slice_find(text, SLICE_DIGITS), end;

    end = start + slice_span(slice_from(text, start), SLICE_DIGITS " -()/.");
    while (end > start && !is_digit(text.at[end - 1]))
        end--;
    if (end > start && start > 0 && text.at[start - 1] == '+')
        start--;
    if (start > 0 && text.at[start - 1] == '(' &&
        slice_has_any((struct slice){text.at + start, end - start}, ")"))
        start--;
    return (struct slice){text.at + start, end - start};
}

/* Returns true for three groups of digits, or for two that start with a trunk prefix. */
static bool has_phone_groups(struct slice digits)
{
    size_t groups = 0;

    for (size_t i = 0; i < digits.len; i++)
        groups += is_digit(digits.at[i]) && (i == 0 || !is_digit(digits.at[i - 1]));
    return groups >= (digits.at[0] == '0' ? 2U : 3U);
}

/* After a word, bare digits may as well be an account or an order. They are a phone number
 * only if the word or their spelling says so. */
static bool is_evident(struct slice words, struct slice digits, unsigned country)
{
    char number[PHONE_SIZE], national[PHONE_SPELLING_SIZE];

    if (slice_has_any(words, SLICE_DIGITS))
        return false;
    if (slice_has_any(digits, "+") ||
        column_titles_has_word(words, "phone tel telefon telephone mobile fax caller"))
        return true;
    if (!has_phone_groups(digits) || key_shape_of(digits, country) != KEY_SHAPE_NUMBER ||
        phone_parse(digits.at, digits.len, country, number) != PHONE_NUMBER)
        return false;
    /* If the country is unknown, only North America's hyphens are distinctive. */
    return country != 0 ? phone_national(number, country, national)
                        : slice_has_any(digits, "-") &&
                              key_shape_of(digits, 1) == KEY_SHAPE_NUMBER;
}

/* `digits` is part of `text`. The clearer its boundaries are, the less its form must prove. */
static bool is_number(struct slice text, struct slice digits, unsigned country)
{
    const size_t start = (size_t)(digits.at - text.at);
    enum boundary before, after;

    if (!key_shape_is_phone(digits) || key_cell_has_other_notation(digits))
        return false;
    before = boundary_before(text, start);
    after = boundary_after(text, start + digits.len);
    if (before == BOUNDARY_NONE || after == BOUNDARY_NONE)
        return false;
    if (before == BOUNDARY_QUOTE || after == BOUNDARY_QUOTE)
        return true;
    if (before == BOUNDARY_SLASH || after == BOUNDARY_SLASH ||
        !key_cell_is_whole(digits, country))
        return false;
    return before == BOUNDARY_BRACKET || after == BOUNDARY_BRACKET ||
           is_evident((struct slice){text.at, start}, digits, country);
}

/* A row of SQL may have an e-mail address beside its number. */
static bool is_address(struct slice text)
{
    for (size_t at = 0; at < text.len; at++)
        if ((text.at[at] == 's' || text.at[at] == 'S') &&
            (slice_starts_with(slice_from(text, at), "sip:") ||
             slice_starts_with(slice_from(text, at), "sips:")))
            return true;
    return slice_has_any(text, "@") && !slice_has_any(text, "'");
}

bool embedded_number_is_in(struct slice text, unsigned country)
{
    struct slice digits = first_digits(text);

    while (digits.len > 0 && !is_number(text, digits, country))
        digits =
            first_digits(slice_from(text, (size_t)(digits.at - text.at) + digits.len));
    return digits.len > 0 && !is_address(text);
}

bool embedded_number_is_quoted(struct slice text, unsigned country)
{
    const struct slice digits = first_digits(text);
    const size_t start = (size_t)(digits.at - text.at);
    const struct slice rest = slice_from(text, start + digits.len);

    return slice_span(text, QUOTES "([") == start && slice_span(rest, QUOTES) > 0 &&
           slice_span(rest, QUOTES BRACKETS) == rest.len &&
           key_cell_is_whole(digits, country) && is_number(text, digits, country);
}
