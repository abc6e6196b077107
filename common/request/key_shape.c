#include "common/request/key_shape.h"

#include <ctype.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>
#include <strings.h>

#include "common/request/key.h"
#include "common/text/lenient_conf_lexer.h"
#include "common/text/name.h"

enum {
    PHONE_DIGITS_MIN = 7,
    WHOLE_DIGITS_MIN = 9, /* of a number that includes its area code */
};

#define PUNCTUATION " +-()/."

const char key_shape_mangled_error[] =
    "a spreadsheet has truncated this number: format its column as text";

/* Returns true for digits with an optional "+", the usual key of a large list. */
static bool is_digits(struct slice text)
{
    size_t at = text.len > 1 && text.at[0] == '+';

    while (at < text.len && is_digit(text.at[at]))
        at++;
    return at > 0 && at == text.len;
}

/* Removes invisible characters as voter_parse_number() does. Returns `text` itself if it
 * is ASCII, or too long for a key. */
static struct slice visible(struct slice text, char buffer[KEY_SHAPE_SIZE])
{
    char copy[KEY_SHAPE_SIZE];
    size_t ascii = 0;

    while (ascii < text.len && (uint8_t)text.at[ascii] < 0x80)
        ascii++;
    if (ascii == text.len || text.len >= KEY_SHAPE_SIZE ||
        memchr(text.at, '\0', text.len) != NULL)
        return text;
    memcpy(copy, text.at, text.len);
    copy[text.len] = '\0';
    lenient_name(copy, text.len, buffer);
    return (struct slice){buffer, strlen(buffer)};
}

size_t key_shape_count_digits(struct slice text)
{
    size_t digits = 0;

    for (size_t i = 0; i < text.len; i++)
        digits += is_digit(text.at[i]);
    return digits;
}

static bool consists_of(struct slice text, const char *set)
{
    return slice_span(text, set) == text.len;
}

bool key_shape_is_date(struct slice text)
{
    size_t len[3];

    for (size_t i = 0; i < 3; i++) {
        len[i] = slice_span(text, SLICE_DIGITS);
        text = slice_from(text, len[i]);
        if (len[i] == 0 || (slice_span(text, "-./") == 1) != (i < 2))
            return false;
        text = slice_from(text, i < 2);
    }
    return len[1] <= 2 &&
           (len[0] == 4 ? len[2] <= 2 : len[0] <= 2 && (len[2] == 2 || len[2] == 4));
}

bool key_shape_is_number(struct slice text)
{
    char buffer[KEY_SHAPE_SIZE], number[PHONE_SIZE];

    if (is_digits(text))
        return true;
    text = visible(text, buffer);
    if (consists_of(text, SLICE_DIGITS "*#" PUNCTUATION))
        return key_shape_count_digits(text) > 0 && !key_shape_is_date(text);
    /* The node knows further separators, such as Unicode dashes. */
    return text.at == buffer &&
           (phone_parse(text.at, text.len, 0, number) == PHONE_NUMBER ||
            (text.at[text.len - 1] == '*' && key_is_phone(text.at, text.len, 0)));
}

struct slice key_shape_clean(struct slice text, char buffer[KEY_SHAPE_SIZE])
{
    const struct slice cleaned = visible(text, buffer);

    return cleaned.at != text.at && key_shape_is_number(cleaned) &&
                   !key_is_phone(text.at, text.len, 0)
               ? cleaned
               : text;
}

bool key_shape_is_phone(struct slice text)
{
    return key_shape_count_digits(text) >= PHONE_DIGITS_MIN && key_shape_is_number(text);
}

bool key_shape_is_name(struct slice text)
{
    bool lower = false;

    for (size_t i = 0; i < text.len; i++)
        lower = lower || (text.at[i] >= 'a' && text.at[i] <= 'z');
    return text.len > 0 && text.at[text.len - 1] != '>' && !key_shape_is_number(text) &&
           !key_shape_is_date(text) &&
           (slice_has_any(text, " ") || (unsigned char)text.at[0] >= 0x80 ||
            (lower && text.at[0] >= 'A' && text.at[0] <= 'Z' &&
             !slice_has_any(text, SLICE_DIGITS "/_@")));
}

bool key_shape_is_mangled(struct slice text)
{
    const size_t digits = slice_span(text, SLICE_DIGITS);
    struct slice rest = slice_from(text, digits);

    if (digits >= 6 && (slice_equals(rest, ".0") || slice_equals(rest, ",0")))
        return true;
    if (digits != 1)
        return false;
    rest = slice_from(rest, slice_span(rest, SLICE_DIGITS ",."));
    return rest.len > 2 && slice_starts_with(rest, "E+") &&
           consists_of(slice_from(rest, 2), SLICE_DIGITS);
}

bool key_shape_is_mangled_key(struct slice text)
{
    size_t digits, groups = 0;
    struct slice rest;

    if (is_digits(text))
        return false;
    text = slice_from(text, slice_span(text, "+"));
    digits = slice_span(text, SLICE_DIGITS);
    rest = slice_from(text, digits);
    if (digits >= 6 && rest.len > 1 && slice_span(rest, ".,") == 1 &&
        consists_of(slice_from(rest, 1), "0"))
        return true;
    for (; slice_span(rest, ",'") == 1 &&
           slice_span(slice_from(rest, 1), SLICE_DIGITS) == 3;
         groups++)
        rest = slice_from(rest, 4);
    return (digits >= 1 && digits <= 3 && groups >= 3) || key_shape_is_mangled(text);
}

bool key_shape_is_error_value(struct slice text)
{
    /* Excel translates them. A form such as #WORD! would not do, since #SPAM! is a comment. */
    static const char values[] =
        "#N/A #NAME? #NULL! #NUM! #REF! #VALUE! #ERROR! #CALC! #SPILL! #FIELD! "
        "#BLOCKED! #CONNECT! #BUSY! #UNKNOWN! #GETTING_DATA #NV #BEZUG! #WERT! #ZAHL! "
        "#NOM? #VALEUR! #NOMBRE! #N/D #\302\241REF! #\302\241VALOR! #\302\277NOMBRE? "
        "#VALOR! #NOME? #VALORE! #RIF! #N/B #WAARDE! #VERW! #NAAM? #N/D! #ARG! #ADR! "
        "#NAZWA? #SAKNAS! #V\303\204RDEFEL! #REFERENS! #NAMN? #I/T #VERDI! #NAVN? "
        "#\320\235/\320\224 #\320\227\320\235\320\220\320\247! "
        "#\320\241\320\241\320\253\320\233\320\232\320\220! "
        "#\320\230\320\234\320\257? #\320\247\320\230\320\241\320\233\320\236! "
        "#\320\237\320\243\320\241\320\242\320\236! ";

    if (text.len == strlen("Err:502") &&
        slice_starts_with(text, "Err:5")) /* LibreOffice */
        return consists_of(slice_from(text, strlen("Err:")), SLICE_DIGITS);
    if (text.len < strlen("#NV") || text.at[0] != '#')
        return false;
    for (const char *at = values; *at != '\0'; at += strcspn(at, " ") + 1)
        if (strcspn(at, " ") == text.len && strncasecmp(at, text.at, text.len) == 0)
            return true;
    return slice_equals(slice_from(text, text.len - strlen("/0!")), "/0!"); /* #DIV/0! */
}

/* Recognizes the patterns of Asterisk (_0900X.), SQL (0900%), shells (0900??) and regular
 * expressions (^0900). A single star at the end is a prefix, and not a pattern. */
static bool is_pattern(struct slice text)
{
    static const char symbols[] = SLICE_DIGITS PUNCTUATION "*#XxZzNn[]!?%$\\d{}|";
    const size_t digits = slice_span(text, SLICE_DIGITS PUNCTUATION);
    const struct slice number = {text.at, digits}, rest = slice_from(text, digits);

    if (slice_span(text, "_^") == 1)
        return consists_of(slice_from(text, 1), symbols) &&
               slice_has_any(text, SLICE_DIGITS "X.!");
    if (key_shape_count_digits(number) < 2 || !consists_of(rest, symbols))
        return false;
    if (slice_has_any(rest, "?%[\\") || memmem(text.at, text.len, ".*", 2) != NULL ||
        (rest.len == 0 && text.len > 2 && memcmp(text.at + text.len - 2, "..", 2) == 0))
        return true;
    /* Codes such as 12XX and 21*5 are keys, unless they start like a phone number. */
    if (slice_span(text, "0+(") == 0 && key_shape_count_digits(number) < 4)
        return false;
    return rest.len > 0 && (consists_of(rest, "XxNZ -*") || rest.at[0] == '*') &&
           !slice_equals(rest, "*") && !slice_has_any(rest, "#");
}

/* The bounds of a range have equal length. Those of short numbers, unlike the halves of
 * a phone number such as 555-555, span a whole block: 200-299. */
static bool are_bounds(struct slice from, struct slice to)
{
    const size_t digits = key_shape_count_digits(from);

    if (digits < 3 || digits != key_shape_count_digits(to) ||
        !key_shape_is_number(from) || !key_shape_is_number(to))
        return false;
    if (digits >= 6)
        return memcmp(from.at, to.at, 3) == 0;
    return from.at[0] == to.at[0] && memcmp(from.at + from.len - 2, "00", 2) == 0 &&
           memcmp(to.at + to.len - 2, "99", 2) == 0;
}

static bool is_range(struct slice text)
{
    static const char *const marks[] = {"-",  "\xe2\x80\x93", "...", "..",
                                        "to", "bis",          "~"};

    for (size_t at = 3; at < text.len; at++) {
        if (is_digit(text.at[at]) || text.at[at] == ' ')
            continue;
        for (size_t i = 0; i < sizeof marks / sizeof *marks; i++)
            if (slice_starts_with(slice_from(text, at), marks[i]) &&
                are_bounds(slice_trim((struct slice){text.at, at}),
                           slice_trim(slice_from(text, at + strlen(marks[i])))))
                return true;
    }
    return false;
}

/* Returns true for "0305550101 lottery", "0305550101=1" or "0305550101 0305550102". */
static bool has_text_after_number(struct slice text)
{
    const struct slice number = {text.at, slice_span(text, SLICE_DIGITS PUNCTUATION)};
    const struct slice first = {text.at, slice_find(text, " ")};

    if (!key_shape_is_phone(number))
        return false;
    if (number.len == text.len)
        return key_shape_count_digits(text) >= PHONE_SIZE + 2 && first.len < text.len &&
               key_shape_is_phone(first);
    return text.at[number.len - 1] == ' '
               ? !slice_equals(slice_from(text, number.len), "*") &&
                     text.at[text.len - 1] != '>'
               : slice_span(slice_from(text, number.len), "=,;\t") > 0 ||
                     slice_starts_with(slice_from(text, number.len), ": ");
}

/* Returns true for "Anna Berger 0305550101". */
static bool has_number_after_text(struct slice text)
{
    const size_t at = slice_find(text, SLICE_DIGITS "+(");
    const struct slice number = slice_from(text, at);

    return at > 1 && text.at[at - 1] == ' ' && slice_span(number, "0+(") > 0 &&
           !slice_starts_with(number, "000") && key_shape_is_phone(number) &&
           !key_shape_is_number(text);
}

bool key_shape_is_number_with_text(struct slice text)
{
    char buffer[KEY_SHAPE_SIZE];

    text = visible(text, buffer);
    return !is_pattern(text) && !is_range(text) &&
           (has_text_after_number(text) || has_number_after_text(text));
}

const char *key_shape_check(struct slice text)
{
    char buffer[KEY_SHAPE_SIZE];

    if (is_digits(text))
        return NULL;
    text = visible(text, buffer);
    if (key_shape_is_error_value(text))
        return "is a spreadsheet's error value: correct its formula, or format its column as "
               "text and enter the key again";
    if (is_pattern(text))
        return "is a pattern, which cannot be stored: write a prefix, such as 0900*";
    if (is_range(text))
        return "is a range, which cannot be stored: list its numbers, or write prefixes, "
               "such as 0900*";
    if (key_shape_is_number_with_text(text))
        return "is more than a number: put the same separator between key and value on "
               "every line";
    return NULL;
}

const char *key_shape_lookalike(struct slice text)
{
    for (size_t i = 0; i + 1 < text.len; i++) {
        const uint8_t *c = (const uint8_t *)text.at + i;
        /* U+FF01 to U+FF5E are the full-width forms of ASCII. */
        const int narrow = i + 2 < text.len && c[0] == 0xef && (c[1] & 0xfe) == 0xbc
                               ? 0x20 + ((c[1] & 1) << 6 | (c[2] & 0x3f))
                               : 0;

        if (c[0] == 0xc2 && c[1] == 0xa0)
            return "a no-break space";
        if (c[0] == 0xcc || (c[0] == 0xcd && c[1] < 0xb0)) /* U+0300 to U+036F */
            return "an accent as a separate character (Unicode NFD)";
        if (narrow < 0x80 && isalnum(narrow))
            return "full-width letters or digits";
    }
    return NULL;
}

/* ---- kinds of keys ---- */

/* Returns true for "0305550101 201", "201 0305550101", "201 202", "0305550101:spam" and
 * "1. 0305550101". */
static bool has_two_fields(struct slice text)
{
    const struct slice body = slice_from(text, slice_span(text, "+"));
    const size_t first = slice_span(body, SLICE_DIGITS);
    const struct slice rest = slice_from(body, first);
    const size_t gap = slice_span(rest, " :|");
    const size_t second = slice_span(slice_from(rest, gap), SLICE_DIGITS);

    if (first >= WHOLE_DIGITS_MIN)
        return gap > 0 && text.at[text.len - 1] != '>' && text.at[text.len - 1] != '*';
    if (first == 0 || slice_span(text, "+0") > 0)
        return false;
    if (slice_starts_with(rest, ". ") || slice_starts_with(rest, ") "))
        return key_shape_is_phone(slice_from(rest, 2));
    return first >= 3 && gap + second == rest.len &&
           (second > WHOLE_DIGITS_MIN || (first == 3 && second == 3));
}

/* Returns true if the node takes a number for a foreign one only because it lacks a
 * national prefix, although few international numbers are that short. */
static bool is_incomplete(struct slice text, const char *number, unsigned country)
{
    char national[PHONE_SPELLING_SIZE];

    return country != 0 && strlen(number) <= 10 &&
           key_shape_count_digits(text) == strlen(number) && !slice_has_any(text, "+") &&
           !phone_national(number, country, national);
}

/* `number` is the canonical form of `text`. */
static enum key_shape shape_of_number(struct slice text, const char *number,
                                      unsigned country)
{
    /* Without + or 00, the first digits need not be a country code. */
    if ((slice_starts_with(text, "+") || slice_starts_with(text, "00")) &&
        phone_has_trunk_zero(number))
        return KEY_SHAPE_TRUNK_PREFIX;
    return is_incomplete(text, number, country) ? KEY_SHAPE_INCOMPLETE : KEY_SHAPE_NUMBER;
}

/* `text` lacks the star. */
static enum key_shape shape_of_prefix(struct slice text, unsigned country)
{
    char prefix[PHONE_SPELLING_SIZE];

    return phone_parse_prefix(text.at, text.len, country, prefix) && prefix[0] == '+' &&
                   phone_has_trunk_zero(prefix + 1)
               ? KEY_SHAPE_TRUNK_PREFIX
               : KEY_SHAPE_PREFIX;
}

enum key_shape key_shape_of(struct slice text, unsigned country)
{
    const size_t digits = key_shape_count_digits(text);
    char number[PHONE_SIZE];

    if (text.len > 0 && text.at[text.len - 1] == '*' &&
        (text.len == 1 || slice_equals(text, "+*") ||
         key_is_phone(text.at, text.len, country)))
        return shape_of_prefix((struct slice){text.at, text.len - 1}, country);
    if (digits == 0)
        return KEY_SHAPE_WORD;
    if (!is_digits(text) && has_two_fields(text))
        return KEY_SHAPE_JOINED;
    if (voter_parse_number(text.at, text.len, country, number) == VOTER_NUMBER_PLAIN)
        return shape_of_number(text, number, country);
    if (digits < PHONE_DIGITS_MIN && slice_has_any(text, "123456789") &&
        (text.at[0] == '+' || (text.at[0] == '0' && digits >= 3)) &&
        consists_of(text, SLICE_DIGITS PUNCTUATION))
        return KEY_SHAPE_FRAGMENT;
    if (text.at[0] == '#' && digits >= PHONE_DIGITS_MIN)
        return KEY_SHAPE_TEXT; /* The number has been commented out. */
    return is_digits(text) || consists_of(text, SLICE_DIGITS "*#") ? KEY_SHAPE_CODE
                                                                   : KEY_SHAPE_TEXT;
}

bool key_shape_matches_callers(enum key_shape shape)
{
    return shape == KEY_SHAPE_NUMBER || shape == KEY_SHAPE_PREFIX;
}

const char *key_shape_name(enum key_shape shape)
{
    static const char *const names[KEY_SHAPES] = {[KEY_SHAPE_NUMBER] = "number",
                                                  [KEY_SHAPE_PREFIX] = "prefix",
                                                  [KEY_SHAPE_CODE] = "code",
                                                  [KEY_SHAPE_FRAGMENT] = "fragment",
                                                  [KEY_SHAPE_INCOMPLETE] = "incomplete",
                                                  [KEY_SHAPE_TRUNK_PREFIX] =
                                                      "trunk_prefix",
                                                  [KEY_SHAPE_JOINED] = "joined",
                                                  [KEY_SHAPE_TEXT] = "text",
                                                  [KEY_SHAPE_WORD] = "word"};

    return names[shape];
}

bool key_shape_is_split(struct slice head, struct slice tail, unsigned country)
{
    enum { HEAD_MAX = 7, NORTH_AMERICA = 1 };
    char text[KEY_SHAPE_SIZE];
    size_t digits;

    if (head.len == 0 || head.len > HEAD_MAX || tail.len == 0 || tail.len > PHONE_SIZE ||
        tail.at[0] < '1' || tail.at[0] > '9' || !key_shape_is_number(head))
        return false;
    digits = key_shape_count_digits(tail);
    if (head.at[0] == '0' ? digits < 5 || digits >= WHOLE_DIGITS_MIN
                          : digits < PHONE_DIGITS_MIN)
        return false;
    /* An area code without a trunk prefix is recognized only within a numbering plan. */
    country = country != 0 ? country : NORTH_AMERICA;
    snprintf(text, sizeof text, "%.*s-%.*s", (int)head.len, head.at, (int)tail.len,
             tail.at);
    /* With spaces, any ten digits pass for a number, so a long tail must have none. */
    return (digits < WHOLE_DIGITS_MIN || is_digits(tail) || head.at[0] == '+') &&
           key_shape_of(tail, country) != KEY_SHAPE_NUMBER &&
           key_is_phone(text, strlen(text), country);
}
