#include "replica/ctl/cmd/doctor/dial_pattern.h"

#include <assert.h>
#include <stdio.h>
#include <string.h>

#include "common/text/decimal.h"

enum { ANY_KEY = (1 << (sizeof DIAL_KEYS - 1)) - 1 };

static uint16_t key_range(char first, char last)
{
    uint16_t keys = 0;

    for (size_t i = 0; DIAL_KEYS[i] != '\0'; i++)
        if (DIAL_KEYS[i] >= first && DIAL_KEYS[i] <= last)
            keys |= (uint16_t)(1U << i);
    return keys;
}

/* Removes one key, or a class such as [2-46], from a text that is not empty. */
static uint16_t take_keys(struct slice *text)
{
    const size_t end = text->at[0] == '[' ? slice_find(*text, "]") : 0;
    uint16_t keys = key_range(text->at[0], text->at[0]);

    for (size_t i = 1; i < end; i++)
        keys |= key_range(text->at[i],
                          text->at[i + 2 < end && text->at[i + 1] == '-' ? i + 2 : i]);
    *text = slice_from(*text, end + (end < text->len));
    return keys;
}

static bool append(struct dial_pattern *pattern, uint16_t keys)
{
    if (keys == 0 || pattern->len == DIAL_PATTERN_MAX)
        return false;
    pattern->keys[pattern->len++] = keys;
    return true;
}

static uint16_t wildcard_keys(char c)
{
    switch (c) {
    case 'X':
    case 'x':
        return key_range('0', '9');
    case 'Z':
    case 'z':
        return key_range('1', '9');
    case 'N':
    case 'n':
        return key_range('2', '9');
    case '.':
        return ANY_KEY;
    default:
        return 0;
    }
}

bool dial_pattern_parse(struct slice name, struct dial_pattern *pattern)
{
    const bool has_wildcards = slice_starts_with(name, "_");

    *pattern = (struct dial_pattern){.len = 0};
    for (name = slice_from(name, has_wildcards); name.len > 0 && !pattern->is_open;) {
        const char c = name.at[0];
        const uint16_t keys = take_keys(&name) | (has_wildcards ? wildcard_keys(c) : 0);

        pattern->is_open = has_wildcards && (c == '.' || c == '!');
        if (c != '-' && c != '!' && !append(pattern, keys))
            return false;
    }
    return pattern->len > 0 || pattern->is_open;
}

bool dial_pattern_parse_regex(struct slice regex, struct dial_pattern *pattern)
{
    *pattern = (struct dial_pattern){.len = 0};
    while (regex.len > 0 && regex.at[0] != '+') {
        regex = slice_from(regex, slice_span(regex, "\\"));
        if (regex.len == 0 || !append(pattern, take_keys(&regex)))
            return false;
    }
    pattern->is_open = regex.len > 0;
    return regex.len <= 1;
}

bool dial_pattern_matches(const struct dial_pattern *pattern, const char *number)
{
    for (size_t i = 0; i < pattern->len; i++)
        if ((pattern->keys[i] & key_range(number[i], number[i])) == 0)
            return false;
    return pattern->is_open || number[pattern->len] == '\0';
}

bool dial_pattern_covers(const struct dial_pattern *wide,
                         const struct dial_pattern *narrow)
{
    for (size_t i = 0; i < wide->len; i++)
        if (i == narrow->len || (narrow->keys[i] & ~wide->keys[i]) != 0)
            return false;
    return wide->is_open || (wide->len == narrow->len && !narrow->is_open);
}

void dial_pattern_sample(const struct dial_pattern *pattern, size_t len,
                         char number[DIAL_NUMBER_SIZE])
{
    assert(len < DIAL_NUMBER_SIZE);
    for (size_t i = 0; i < len; i++) {
        const char *key = "5234678910+*#";

        while (i < pattern->len && (pattern->keys[i] & key_range(*key, *key)) == 0)
            key++;
        number[i] = *key;
    }
    number[len] = '\0';
}

bool dial_pattern_number(struct slice name, unsigned index, char number[DIAL_NUMBER_SIZE])
{
    enum { NUMBERS_MAX = 20 };
    struct dial_pattern pattern;
    unsigned total = 1;

    if (!dial_pattern_parse(name, &pattern) || (pattern.is_open && pattern.len < 3))
        return false;
    for (size_t i = 0; i < pattern.len && total <= NUMBERS_MAX; i++) {
        unsigned keys = pattern.keys[i];
        const unsigned count = (unsigned)__builtin_popcount(keys);

        for (unsigned skip = index / total % count; skip > 0; skip--)
            keys &= keys - 1;
        number[i] = DIAL_KEYS[__builtin_ctz(keys)];
        total *= count;
    }
    number[pattern.len] = '\0';
    return index < total && total <= NUMBERS_MAX;
}

bool dial_edit_parse(struct slice text, const char *variable, struct dial_edit *edit)
{
    const struct slice prepend = {text.at, slice_span(text, DIAL_KEYS "wW")};
    uint64_t strip = 0;

    text = slice_from(text, prepend.len);
    if (prepend.len > DIAL_PATTERN_MAX || !slice_starts_with(text, variable))
        return false;
    text = slice_from(text, strlen(variable));
    if (!slice_equals(text, "}") &&
        !(slice_starts_with(text, ":") && text.at[text.len - 1] == '}' &&
          decimal_parse(text.at + 1, text.len - 2, DIAL_PATTERN_MAX, &strip)))
        return false;
    *edit = (struct dial_edit){prepend, (size_t)strip};
    return true;
}

void dial_edit_apply(const struct dial_edit *edit, const char *number,
                     char result[DIAL_NUMBER_SIZE])
{
    snprintf(result, DIAL_NUMBER_SIZE, "%.*s%s", (int)edit->prepend.len, edit->prepend.at,
             number + strnlen(number, edit->strip));
}
