/* server/web/page_json.h: what the page of a section [page NAME] is told, as one JSON text:
 *   {"version", "fresh": the totals are of now, "again": ms until the page asks again,
 *    "kind", "title", "note", "goal": 0 if there is none, "reached", "unit", "hide": [words], "order", "decimals", "language",
 *    "color", "look", "sound": as tally.conf has them,
 *    "counters": [{"name": for people, "total"}]}
 * With hide = votes, a total is the counter's share of PAGE_TEXT_WHOLE instead: what is hidden is not in the answer. No I/O. */
#ifndef SERVER_WEB_PAGE_JSON_H
#define SERVER_WEB_PAGE_JSON_H
#include <stdbool.h>
#include <stdint.h>

#include "common/conf/section_page.h"
#include "replica/shm/pages.h"

enum {
    PAGE_TEXT_WHOLE = 10000,
    PAGE_AGAIN_MS = 1000,
    PAGE_AGAIN_MAX_MS = 5000, /* A page says after 10 s that it hears nothing. */
    PAGE_ASKED_MAX = 2000,    /* questions a second of all viewers together */
};

struct page_facts {
    const struct page_totals *totals; /* of all pages */
    bool fresh;
    unsigned again_ms;
};

/* From malloc(), the caller's; NULL without memory. */
char *page_text(const struct conf_pages *pages, const struct conf_page *page,
                const struct page_facts *facts);

/* Returns how long pages are to wait between two questions, so that they are no more than PAGE_ASKED_MAX a second. asked:
 * questions in the last during_ms, while the wait was again_ms. */
unsigned page_again_ms(uint64_t asked, uint64_t during_ms, unsigned again_ms);

#endif
