#include "replica/ctl/cmd/restore/dated_name.h"

#include <fnmatch.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "common/conf/conf.h"

/* Digits that would give an earlier year are more likely an extension or an account. */
enum { FIRST_YEAR = 2020 };

/* Writes the digits of a time code. Returns their number, or 0 if the code is unknown. */
static size_t expand_code(char letter, const struct tm *tm,
                          char digits[CONF_PAGE_PATTERN_MAX + 1])
{
    return conf_page_expand_pattern((char[]){'%', letter, '\0'}, tm, digits)
               ? strlen(digits)
               : 0;
}

static bool begins_with_digits(const char *text, size_t count)
{
    return strspn(text, "0123456789") >= count;
}

/* ---- matching a pattern ---- */

static bool part_matches(const char *pattern, size_t pattern_len, const char *name,
                         size_t name_len)
{
    char glob[DATED_PATTERN_SIZE], text[DATED_NAME_SIZE];

    snprintf(glob, sizeof glob, "%.*s", (int)pattern_len, pattern);
    snprintf(text, sizeof text, "%.*s", (int)name_len, name);
    return fnmatch(glob, text, 0) == 0;
}

/* Tries each position for the first time code, and recurses for the rest. `current` is a
 * copy of the name, which changes only on success. */
// NOLINTNEXTLINE(misc-no-recursion): Each level consumes digits of the name.
static bool match_rest(const char *pattern, const char *name, const struct tm *now,
                       char *current)
{
    const char *code = strchr(pattern, '%');
    char digits[CONF_PAGE_PATTERN_MAX + 1];
    size_t width;

    if (code == NULL)
        return fnmatch(pattern, name, 0) == 0;
    width = expand_code(code[1], now, digits);
    for (size_t at = 0; width > 0 && name[at] != '\0'; at++) {
        if (begins_with_digits(name + at, width) &&
            part_matches(pattern, (size_t)(code - pattern), name, at) &&
            match_rest(code + 2, name + at + width, now, current + at + width)) {
            memcpy(current + at, digits, width);
            return true;
        }
    }
    return false;
}

bool dated_name_match(const char *pattern, const char *name, const struct tm *now,
                      char current[DATED_NAME_SIZE])
{
    snprintf(current, DATED_NAME_SIZE, "%s", name);
    return match_rest(pattern, name, now, current);
}

/* ---- finding a date ---- */

/* In these formats, "-" is any of "-", "_" and ".". Longer formats come first. */
static const char *const formats[] = {"%Y-%m-%d-%H-%M", "%Y-%m-%d-%H%M", "%Y%m%d-%H%M",
                                      "%Y%m%d%H%M",     "%Y-%m-%d",      "%Y%m%d%H",
                                      "%Y%m%d",         "%d-%m-%Y",      "%d%m%Y",
                                      "%Y-%m",          "%Y%m"};

/* The time codes, most significant first, and the values that they can have. */
static const struct field {
    char letter;
    int min, max;
} fields[] = {
    {'Y', FIRST_YEAR, 2099}, {'m', 1, 12}, {'d', 1, 31}, {'H', 0, 23}, {'M', 0, 59}};
enum { FIELDS = sizeof fields / sizeof *fields };

struct found_date {
    size_t len; /* of the date in the name */
    int difference
        [FIELDS]; /* from the current time; 0 for a field that the format lacks */
    char codes[DATED_NAME_SIZE]; /* the format, with the name's separators */
};

static bool read_field(char letter, const char *text, const struct tm *now,
                       struct found_date *date)
{
    char current[CONF_PAGE_PATTERN_MAX + 1];
    const size_t width = expand_code(letter, now, current);
    size_t field = 0;
    int value = 0;

    if (!begins_with_digits(text, width))
        return false;
    while (field + 1 < FIELDS && fields[field].letter != letter)
        field++;
    for (size_t i = 0; i < width; i++)
        value = 10 * value + text[i] - '0';
    date->difference[field] = value - (int)strtol(current, NULL, 10);
    date->len += width;
    return value >= fields[field].min && value <= fields[field].max;
}

static bool read_date(const char *format, const char *text, const struct tm *now,
                      struct found_date *date)
{
    *date = (struct found_date){.len = 0};
    snprintf(date->codes, sizeof date->codes, "%s", format);
    for (char *code = date->codes; *code != '\0'; code++) {
        const char *next = text + date->len;

        if (*code == '%') {
            if (!read_field(*++code, next, now, date))
                return false;
        } else if (*next == '-' || *next == '_' || *next == '.') {
            *code = *next;
            date->len++;
        } else {
            return false;
        }
    }
    return !is_digit(text[date->len]);
}

static enum dated_name_age age_of(const struct found_date *date)
{
    for (size_t i = 0; i < FIELDS; i++)
        if (date->difference[i] != 0)
            return date->difference[i] < 0 ? DATED_PAST : DATED_FUTURE;
    return DATED_CURRENT;
}

enum dated_name_age dated_name_age(const char *name, const struct tm *now,
                                   char pattern[DATED_NAME_SIZE])
{
    struct found_date date;

    for (size_t at = 0; name[at] != '\0'; at++) {
        if (!is_digit(name[at]) || (at > 0 && is_digit(name[at - 1])))
            continue;
        for (size_t i = 0; i < sizeof formats / sizeof *formats; i++) {
            if (!read_date(formats[i], name + at, now, &date))
                continue;
            /* The codes are shorter than the digits, so the pattern fits. */
            stpcpy(stpcpy(mempcpy(pattern, name, at), date.codes), name + at + date.len);
            return age_of(&date);
        }
    }
    return DATED_NONE;
}
