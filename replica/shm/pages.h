/* replica/shm/pages.h: the totals of the counters that sections [page NAME] of tally.conf name, in memory that the master
 * mapped before it forked. So the process that serves the pages needs no way into the one that holds the key. One writer, the
 * state process; any process may look. The last totals stay while no state process runs. */
#ifndef REPLICA_SHM_PAGES_H
#define REPLICA_SHM_PAGES_H
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <time.h>

#include "common/conf/section_page.h"
#include "common/text/name.h"

enum {
    SHM_PAGES_TOTALS_MAX = 1000, /* of all pages together; what is beyond is left out */
    SHM_PAGES_MS = 500,          /* from one look at the counters to the next */
};

struct page_total {
    unsigned pattern; /* which one of struct conf_page_patterns names it */
    char name[NAME_MAX_BYTES + 1];
    int64_t total; /* 0 also for a counter that was never counted */
};

struct page_totals {
    uint64_t id; /* of the patterns */
    size_t count;
    /* In the order of the patterns, and those of one pattern in the order that people expect. */
    struct page_total total[SHM_PAGES_TOTALS_MAX];
};

struct shm_pages;
struct node;

/* NULL without memory. */
struct shm_pages *shm_pages_map(void);

/* The state process. local: the time for patterns with %Y and the like. */
void shm_pages_publish(struct shm_pages *board, struct node *node,
                       const struct conf_page_patterns *patterns, const struct tm *local);

/* Returns a number that changes whenever there is something new. */
uint64_t shm_pages_version(const struct shm_pages *board);

/* Copy the last totals. Returns false if there were none yet. */
bool shm_pages_read(const struct shm_pages *board, struct page_totals *totals);

#endif
