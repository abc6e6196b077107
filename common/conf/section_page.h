/* common/conf/section_page.h: The [page NAME] sections of tally.conf. Each defines a web
 * page at /NAME that shows counters on a studio screen, wall display or phone. No I/O. */
#ifndef COMMON_CONF_SECTION_PAGE_H
#define COMMON_CONF_SECTION_PAGE_H
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <time.h>

#include "common/base/err.h"

enum {
    CONF_PAGES_MAX = 32,
    CONF_PAGE_COUNTERS_MAX = 400, /* max. `counter` lines across all pages */
    CONF_PAGE_NAME_MAX = 32,      /* max. bytes; letters, digits, - and _ */
    CONF_PAGE_PATTERN_MAX = 65,   /* max. bytes of a counter name plus a '*' */
    CONF_PAGE_TEXT_MAX = 198,     /* max. bytes of a value; equals CONF_LINE_MAX */
};

/* The single-valued settings of a page, that is, all except `counter`. Their syntax and
 * defaults are in the table in section_page.c. */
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

/* One `counter` line. `pattern` is a name such as "song-1", "song-*" or "served-%Y%m%d";
 * `label` is its display name, or "" if it has none. */
struct conf_page_counter {
    char pattern[CONF_PAGE_PATTERN_MAX + 1];
    char label[CONF_PAGE_TEXT_MAX + 1];
    unsigned line; /* line number in tally.conf, from 1 */
};

struct conf_page_value {
    char text[CONF_PAGE_TEXT_MAX + 1]; /* canonical form: "on" is stored as "yes" */
    unsigned line;                     /* line in tally.conf; 0 for a default */
};

struct conf_page {
    char name[CONF_PAGE_NAME_MAX + 1];
    unsigned line;       /* line number of the [page NAME] header */
    size_t first, count; /* this page's range in conf_pages.counter[] */
    struct conf_page_value value[CONF_PAGE_SETTINGS];
};

/* All configured pages. A zeroed struct means that there are none. */
struct conf_pages {
    struct conf_page *page; /* array of pages, in file order */
    size_t count;
    struct conf_page_counter *counter; /* counters of all pages, in file order */
    size_t counter_count;
};

/* Returns the value of a page's setting, in canonical form. */
const char *conf_page_text(const struct conf_page *page, enum conf_page_setting setting);
/* Returns true if the setting's value contains any of the space-separated `words`. For
 * example, the value "votes percent" matches "title votes". */
bool conf_page_has_word(const struct conf_page *page, enum conf_page_setting setting,
                        const char *words);

/* Returns the page called `name` (`len` bytes, from a URL), or NULL. Ignores case,
 * because phone keyboards capitalize the first letter. */
const struct conf_page *conf_pages_find(const struct conf_pages *pages, const char *name,
                                        size_t len);

/* Returns true if both define the same pages, ignoring line numbers. */
bool conf_pages_equal(const struct conf_pages *a, const struct conf_pages *b);

/* The counter patterns of all pages, for the state process, which looks up the totals. */
struct conf_page_patterns {
    uint64_t id;  /* hash of the patterns; identifies this list */
    size_t count; /* pattern[i] corresponds to conf_pages.counter[i] */
    char pattern[CONF_PAGE_COUNTERS_MAX][CONF_PAGE_PATTERN_MAX + 1];
};
void conf_pages_patterns(const struct conf_pages *pages,
                         struct conf_page_patterns *patterns);

/* Expands %Y, %m, %d, %H and %M in `pattern` for the time `local`. Returns false for any
 * other conversion, or if the result is not a valid counter name with an optional
 * trailing '*'. */
bool conf_page_expand_pattern(const char *pattern, const struct tm *local,
                              char out[CONF_PAGE_PATTERN_MAX + 1]);
/* Returns true if conf_page_expand_pattern() accepts the pattern. */
bool conf_page_pattern_valid(const char *pattern);

#endif
