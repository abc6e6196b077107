/* server/web/web.h: a process that serves a page for browsers, and what it shows for other programs: GET /, /api/now (JSON,
 * as in overview_json.h) and /api/events (the same as a stream of events, whenever it changes). With them it serves the pages of
 * [page NAME] (pages.h). It has no key, can open
 * no file and has no way into the other processes: it reads memory that was mapped before the forks.
 * One thread serves all. What it shows is made once a second, for all viewers together. */
#ifndef SERVER_WEB_WEB_H
#define SERVER_WEB_WEB_H
#include "common/conf/conf.h"
#include "replica/shm/pages.h"
#include "replica/shm/status.h"
#include "server/process/figures.h"
#include "server/web/call_rates.h"

enum {
    WEB_VIEWERS = 1000, /* streams at once; one more is refused */
    WEB_CONNECTIONS =
        1200, /* with those of other requests; the oldest of these ends for one more */
};

/* What the master prepared before it forked; all of it must live on. */
struct web_start {
    const struct conf *conf;
    const struct figures *figures;
    const struct shm_status *board;
    const struct shm_pages *page_board;
    struct rates *rates;
    int listen_fd; /* it takes it over */
};

/* Run until SIGTERM, which is blocked since before the fork. Returns the exit code, 0 or 1; what went wrong was logged. */
int web_main(const struct web_start *start);

#endif
