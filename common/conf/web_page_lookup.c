/* common/conf/web_page_lookup.c: Read access to the parsed [page NAME] sections, for the
 * web process, which serves the pages, and the state process, which matches their counter
 * patterns. */
#include <stdio.h>
#include <string.h>
#include <strings.h>

#include "common/conf/parse.h"

const char *conf_page_text(const struct conf_page *page, enum conf_page_setting setting)
{
    return page->value[setting].text;
}

bool conf_page_has_word(const struct conf_page *page, enum conf_page_setting setting,
                        const char *words)
{
    const char *word;
    size_t len;

    while ((word = conf_next_word(&words, &len)) != NULL)
        if (conf_find_word(page->value[setting].text, word, len) != NULL)
            return true;
    return false;
}

const struct conf_page *conf_pages_find(const struct conf_pages *pages, const char *name,
                                        size_t len)
{
    for (size_t i = 0; i < pages->count; i++)
        if (strlen(pages->page[i].name) == len &&
            strncasecmp(pages->page[i].name, name, len) == 0)
            return &pages->page[i];
    return NULL;
}

static bool page_equal(const struct conf_page *a, const struct conf_page *b)
{
    for (size_t i = 0; i < CONF_PAGE_SETTINGS; i++)
        if (strcmp(a->value[i].text, b->value[i].text) != 0)
            return false;
    return strcmp(a->name, b->name) == 0 && a->first == b->first && a->count == b->count;
}

bool conf_pages_equal(const struct conf_pages *a, const struct conf_pages *b)
{
    if (a->count != b->count || a->counter_count != b->counter_count)
        return false;
    for (size_t i = 0; i < a->count; i++)
        if (!page_equal(&a->page[i], &b->page[i]))
            return false;
    for (size_t i = 0; i < a->counter_count; i++)
        if (strcmp(a->counter[i].pattern, b->counter[i].pattern) != 0 ||
            strcmp(a->counter[i].label, b->counter[i].label) != 0)
            return false;
    return true;
}

/* ---- Counter patterns ---- */

/* Adds a pattern to an FNV-1a hash. The NUL is included, to separate the patterns. */
static uint64_t hash_pattern(uint64_t id, const char *pattern)
{
    do
        id = (id ^ (unsigned char)*pattern) * UINT64_C(0x100000001b3);
    while (*pattern++ != '\0');
    return id;
}

void conf_pages_patterns(const struct conf_pages *pages,
                         struct conf_page_patterns *patterns)
{
    memset(patterns, 0, sizeof *patterns);
    patterns->id = UINT64_C(0xcbf29ce484222325);
    patterns->count = pages->counter_count;
    for (size_t i = 0; i < pages->counter_count; i++) {
        memcpy(patterns->pattern[i], pages->counter[i].pattern,
               sizeof patterns->pattern[i]);
        patterns->id = hash_pattern(patterns->id, patterns->pattern[i]);
    }
}

/* Formats the strftime-style conversion %`letter`. Returns the number of digits, or 0 if
 * the conversion is not supported. */
static size_t format_time_field(char letter, const struct tm *local, char out[8])
{
    switch (letter) {
    case 'Y':
        return (size_t)snprintf(out, 8, "%04u",
                                (unsigned)(local->tm_year + 1900) % 10000);
    case 'm':
        return (size_t)snprintf(out, 8, "%02u", (unsigned)(local->tm_mon + 1) % 100);
    case 'd':
        return (size_t)snprintf(out, 8, "%02u", (unsigned)local->tm_mday % 100);
    case 'H':
        return (size_t)snprintf(out, 8, "%02u", (unsigned)local->tm_hour % 100);
    case 'M':
        return (size_t)snprintf(out, 8, "%02u", (unsigned)local->tm_min % 100);
    default:
        return 0;
    }
}

bool conf_page_expand_pattern(const char *pattern, const struct tm *local,
                              char out[CONF_PAGE_PATTERN_MAX + 1])
{
    size_t len = 0;

    for (; *pattern != '\0'; pattern++) {
        char digits[8] = {*pattern};
        size_t count = *pattern == '%' ? format_time_field(*++pattern, local, digits) : 1;

        if (count == 0 || len + count > CONF_PAGE_PATTERN_MAX)
            return false;
        memcpy(out + len, digits, count);
        len += count;
    }
    out[len] = '\0';
    return value_shown_valid(out, len);
}

/* Any time will do, because all conversions have a fixed width. */
bool conf_page_pattern_valid(const char *pattern)
{
    const struct tm local = {.tm_year = 100, .tm_mday = 1};
    char name[CONF_PAGE_PATTERN_MAX + 1];

    return conf_page_expand_pattern(pattern, &local, name);
}
