/* replica/shm/web_pages.h: Shared memory with the totals of the counters listed in the [page
 * NAME] sections of tally.conf. The master maps it before forking, so the web process
 * needs no connection to the state process, which holds the signing key. Only the state
 * process writes; any process may read. The last totals remain readable while no state
 * process is running. */
#ifndef REPLICA_SHM_WEB_PAGES_H
#define REPLICA_SHM_WEB_PAGES_H
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <time.h>

#include "common/conf/section_page.h"
#include "common/text/name.h"

enum {
    SHM_PAGES_TOTALS_MAX = 1000, /* across all pages; further counters are omitted */
    SHM_PAGES_INTERVAL_MS = 500, /* interval between updates */
};

struct shm_pages_total {
    unsigned pattern; /* index of the matching pattern in struct conf_page_patterns */
    char name[NAME_MAX_BYTES + 1];
    int64_t total; /* 0 if the counter does not exist yet */
};

struct shm_pages_totals {
    /* id of the struct conf_page_patterns that the totals were collected for */
    uint64_t patterns_id;
    size_t count;
    /* Ordered by pattern, then in natural order of names (song-2 before song-10). */
    struct shm_pages_total total[SHM_PAGES_TOTALS_MAX];
};

struct shm_pages;
struct node;

/* Returns NULL if out of memory. */
struct shm_pages *shm_pages_map(void);

/* Publishes the current totals; for the state process only. `local` is the time used to
 * expand codes such as %Y in the patterns. */
void shm_pages_publish(struct shm_pages *shm, struct node *node,
                       const struct conf_page_patterns *patterns, const struct tm *local);

/* Returns a number that changes with every shm_pages_publish(). */
uint64_t shm_pages_version(const struct shm_pages *shm);

/* Copies the latest totals. Returns false if none have been published yet. */
bool shm_pages_read(const struct shm_pages *shm, struct shm_pages_totals *totals);

#endif
