/* server/web/display_page_json.h: Builds NAME.json, the document that the page of a [page NAME]
 * section polls. No I/O. Its members:
 *   "version"
 *   "fresh"     true if the totals are current
 *   "again"     milliseconds until the page should poll again
 *   "counters"  [{"name", "total"}], with display names
 *   "kind", "title", "note", "goal" (0 if unset), "reached", "unit", "hide" (an array),
 *   "order", "decimals", "language", "color", "look", "sound": the settings from
 *   tally.conf
 * With hide = votes, each total is replaced by the counter's share of
 * PAGE_JSON_SHARE_SCALE, so that the response does not reveal the hidden numbers. */
#ifndef SERVER_WEB_DISPLAY_PAGE_JSON_H
#define SERVER_WEB_DISPLAY_PAGE_JSON_H
#include <stdbool.h>
#include <stdint.h>

#include "common/conf/section_page.h"
#include "replica/shm/web_pages.h"

enum {
    PAGE_JSON_SHARE_SCALE = 10000,
    PAGE_JSON_POLL_MS = 1000,
    /* Longest poll interval: below the 10 s after which a page shows itself as stale. */
    PAGE_JSON_POLL_MAX_MS = 5000,
    PAGE_JSON_RATE_MAX = 2000, /* target for polls per second, across all viewers */
};

struct page_json_input {
    const struct shm_pages_totals
        *totals; /* the totals of all pages, not just this one */
    bool fresh;
    unsigned poll_ms;
};

/* Returns the JSON document, which the caller frees, or NULL if out of memory. */
char *page_json_render(const struct conf_pages *pages, const struct conf_page *page,
                       const struct page_json_input *input);

/* Returns the poll interval that keeps all viewers together within PAGE_JSON_RATE_MAX
 * requests per second, given that `requests` arrived in the last elapsed_ms while the
 * interval was poll_ms. */
unsigned page_json_poll_ms(uint64_t requests, uint64_t elapsed_ms, unsigned poll_ms);

#endif
