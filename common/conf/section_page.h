/* common/conf/section_page.h: the sections [page NAME] of tally.conf. Each is a page for a screen in a studio, on a wall or on a
 * phone, at /NAME. No I/O. */
#ifndef COMMON_CONF_SECTION_PAGE_H
#define COMMON_CONF_SECTION_PAGE_H
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <time.h>

#include "common/base/err.h"

enum {
    CONF_PAGES_MAX = 32,
    CONF_PAGE_COUNTERS_MAX = 400, /* lines "counter" of all pages together */
    CONF_PAGE_NAME_MAX = 32,      /* bytes; letters, digits, - and _ */
    CONF_PAGE_PATTERN_MAX = 65,   /* bytes of a counter's name and a '*' */
    CONF_PAGE_TEXT_MAX = 198,     /* bytes of a value, as a line can have */
};

/* The settings that a page has once, besides `counter`; section_page.c's table has their rules and defaults. */
enum conf_page_setting {
    CONF_PAGE_TITLE,
    CONF_PAGE_NOTE,
    CONF_PAGE_KIND,
    CONF_PAGE_GOAL,
    CONF_PAGE_REACHED,
    CONF_PAGE_UNIT,
    CONF_PAGE_HIDE,
    CONF_PAGE_ORDER,
    CONF_PAGE_DECIMALS,
    CONF_PAGE_LANGUAGE,
    CONF_PAGE_COLOR,
    CONF_PAGE_LOOK,
    CONF_PAGE_SOUND,
    CONF_PAGE_EMBED,
    CONF_PAGE_SETTINGS
};

/* "song-1", "song-*" or "served-%Y%m%d", and its name for people, or "". */
struct conf_page_counter {
    char pattern[CONF_PAGE_PATTERN_MAX + 1];
    char text[CONF_PAGE_TEXT_MAX + 1];
    unsigned line; /* in the file, from 1 */
};

struct conf_page_value {
    char text[CONF_PAGE_TEXT_MAX + 1]; /* in one spelling: "yes" also for "on" */
    unsigned line;                     /* 0: the default */
};

struct conf_page {
    char name[CONF_PAGE_NAME_MAX + 1];
    unsigned line;       /* of its [page NAME] */
    size_t first, count; /* of its counters in struct conf_pages */
    struct conf_page_value value[CONF_PAGE_SETTINGS];
};

/* All zero: no pages. */
struct conf_pages {
    struct conf_page *page; /* in the file's order */
    size_t count;
    struct conf_page_counter *counter; /* those of the first page come first */
    size_t counter_count;
};

/* Returns a value's text. */
const char *conf_page_text(const struct conf_page *page, enum conf_page_setting setting);
/* True if the value has one of these words: "votes percent" has "title votes". */
bool conf_page_has(const struct conf_page *page, enum conf_page_setting setting,
                   const char *words);

/* Returns the page that this name in a URL means, or NULL. `name` has len bytes; letter case does not matter, because phones
 * begin a word with a capital. */
const struct conf_page *conf_pages_find(const struct conf_pages *pages, const char *name,
                                        size_t len);

/* True if both show the same. Lines may differ. */
bool conf_pages_equal(const struct conf_pages *a, const struct conf_pages *b);

/* The counters of all pages, for the state process, which finds their totals. */
struct conf_page_patterns {
    uint64_t id;  /* tells one list of patterns from another */
    size_t count; /* pattern i is that of struct conf_pages' counter i */
    char pattern[CONF_PAGE_COUNTERS_MAX][CONF_PAGE_PATTERN_MAX + 1];
};
void conf_pages_patterns(const struct conf_pages *pages,
                         struct conf_page_patterns *patterns);

/* Write the pattern with this time in place of %Y, %m, %d, %H and %M. Returns false if another letter follows a '%', or the
 * result is no counter's name, which may have a '*' behind it. */
bool conf_page_pattern_at(const char *pattern, const struct tm *local,
                          char out[CONF_PAGE_PATTERN_MAX + 1]);

#endif
