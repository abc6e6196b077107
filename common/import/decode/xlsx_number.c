#include "common/import/decode/xlsx_number.h"

#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

enum { DAY_S = 24 * 3600, PATTERN_MAX = 32 };
/* Serial numbers of days: 1970-01-01 in both date systems, and 10000-01-01. */
enum { EPOCH_1900 = 25569, EPOCH_1904 = 24107, DAYS_MAX = 2958466 };
/* A spreadsheet keeps 15 digits, and replaces any further ones with zeros. */
#define EXACT_MAX 1e15

struct format {
    bool has_date, has_time, has_month_or_minute;
    bool is_plain; /* it has decimals, a percentage or a condition: ignore `pattern` */
    size_t len;
    char pattern[PATTERN_MAX]; /* literal digits and +; Z for the placeholder 0; and # */
};

const char *xlsx_number_builtin_format(unsigned long id)
{
    if ((id >= 18 && id <= 21) || id == 32 || id == 33 || (id >= 45 && id <= 47))
        return "h:mm";
    if ((id >= 14 && id <= 22) || (id >= 27 && id <= 36) || (id >= 50 && id <= 58))
        return "yyyy-mm-dd";
    return "";
}

static void add_to_pattern(struct format *f, char c)
{
    if (f->len < PATTERN_MAX)
        f->pattern[f->len++] = c;
    else
        f->is_plain = true;
}

static void add_literal(struct format *f, char c)
{
    if (c == '+' || (c >= '0' && c <= '9'))
        add_to_pattern(f, c);
}

static void add_symbol(struct format *f, char c)
{
    f->has_date |= strchr("yYdD", c) != NULL;
    f->has_time |= strchr("hHsS", c) != NULL;
    f->has_month_or_minute |= c == 'm' || c == 'M';
    f->is_plain |= strchr(".%E/", c) != NULL;
    if (c == '0')
        add_to_pattern(f, 'Z');
    else if (c == '#' || c == '?')
        add_to_pattern(f, '#');
    else
        add_literal(f, c);
}

/* Parses the first section of a format code, which applies to positive numbers. */
static struct format parse_format(const char *at)
{
    struct format f = {.len = 0};
    bool quoted = false;

    for (; *at != '\0' && (quoted || *at != ';'); at++)
        if (*at == '"') {
            quoted = !quoted;
        } else if (quoted) {
            add_literal(&f, *at);
        } else if (*at == '\\' && at[1] != '\0') {
            add_literal(&f, *++at);
        } else if ((*at == '_' || *at == '*') && at[1] != '\0') {
            at++; /* The next character is padding. */
        } else if (*at == '[' && strchr(at, ']') != NULL) {
            f.is_plain |= strchr("<=>", at[1]) != NULL;
            f.has_time |= at[1] == 'h' || at[1] == 'H';
            at = strchr(at, ']');
        } else {
            add_symbol(&f, *at);
        }
    return f;
}

/* Fills the placeholders from the right. The first one takes all remaining digits. */
static void format_integer(uint64_t number, const struct format *f,
                           char text[XLSX_NUMBER_SIZE])
{
    char *const end = text + XLSX_NUMBER_SIZE, *to = end;
    size_t first = 0;

    while (first < f->len && f->pattern[first] != 'Z' && f->pattern[first] != '#')
        first++;
    if (f->is_plain || first == f->len || number == 0) {
        snprintf(text, XLSX_NUMBER_SIZE, "%llu", (unsigned long long)number);
        return;
    }
    *--to = '\0';
    for (size_t i = f->len; i-- > 0;)
        if (f->pattern[i] != 'Z' && f->pattern[i] != '#') {
            *--to = f->pattern[i];
        } else if (number > 0 || f->pattern[i] == 'Z') {
            do {
                *--to = (char)('0' + number % 10);
                number /= 10;
            } while (i == first && number > 0);
        }
    memmove(text, to, (size_t)(end - to));
}

static void format_time(double days, bool has_date, bool from_1904,
                        char text[XLSX_NUMBER_SIZE])
{
    const long long seconds = (long long)(days * DAY_S + 0.5);
    const time_t since_1970 =
        (time_t)(seconds - (long long)DAY_S * (from_1904 ? EPOCH_1904 : EPOCH_1900));
    struct tm tm;
    int len = 0;

    if (has_date && gmtime_r(&since_1970, &tm) != NULL)
        len = snprintf(text, XLSX_NUMBER_SIZE, "%04d-%02d-%02d", tm.tm_year + 1900,
                       tm.tm_mon + 1, tm.tm_mday);
    if (len > 0 && seconds % DAY_S == 0)
        return;
    len += snprintf(text + len, XLSX_NUMBER_SIZE - (size_t)len, "%s%02lld:%02lld",
                    len > 0 ? " " : "", (len > 0 ? seconds % DAY_S : seconds) / 3600,
                    seconds / 60 % 60);
    if (seconds % 60 != 0)
        snprintf(text + len, XLSX_NUMBER_SIZE - (size_t)len, ":%02lld", seconds % 60);
}

/* Writes a rate such as 0.00005 without an exponent, which a dialplan could not read. */
static void format_decimal(double number, char text[XLSX_NUMBER_SIZE])
{
    size_t len;

    snprintf(text, XLSX_NUMBER_SIZE, "%.15g", number);
    if (strstr(text, "e-0") == NULL)
        return;
    len = (size_t)snprintf(text, XLSX_NUMBER_SIZE, "%.19f", number);
    while (text[len - 1] == '0')
        text[--len] = '\0';
}

bool xlsx_number_format(const char *value, const char *format, bool from_1904,
                        char text[XLSX_NUMBER_SIZE])
{
    const struct format f = parse_format(format);
    const bool has_date = f.has_date || (f.has_month_or_minute && !f.has_time);
    char *end;
    const double number = strtod(value, &end);

    if (end == value || *end != '\0')
        return false;
    if ((has_date || f.has_time) && number >= 0 && number < DAYS_MAX)
        format_time(number, has_date, from_1904, text);
    else if (number >= EXACT_MAX) /* The importer reports this notation as damaged. */
        snprintf(text, XLSX_NUMBER_SIZE, "%.5E", number);
    else if (number >= 0 && number <= (double)(uint64_t)number)
        format_integer((uint64_t)number, &f, text);
    else
        format_decimal(number, text);
    return true;
}
