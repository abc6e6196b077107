/* server/web/web.h: The web process. It serves the overview page at /, its data at
 * /api/now (JSON, see overview_json.h) and /api/events (the same data as server-sent
 * events, on each change), and the [page NAME] pages (display_pages.h).
 * It holds no key, cannot open files and has no connection to the other processes: it
 * only reads shared memory that was mapped before the fork. It is single-threaded, and
 * builds the overview once a second for all viewers. */
#ifndef SERVER_WEB_WEB_H
#define SERVER_WEB_WEB_H
#include "common/conf/conf.h"
#include "replica/shm/status.h"
#include "replica/shm/web_pages.h"
#include "server/process/figures.h"
#include "server/web/call_rates.h"

enum {
    WEB_STREAMS_MAX = 1000, /* concurrent event streams; further ones are refused */
    /* all connections, including streams; a further one evicts the oldest that is not
     * streaming */
    WEB_CONNECTIONS_MAX = 1200,
};

/* What the master prepares before forking. All of it must outlive web_main(). */
struct web_start {
    const struct conf *conf;
    const struct figures *figures;
    const struct shm_status *shm_status;
    const struct shm_pages *shm_pages;
    struct call_rates *rates;
    int listen_fd; /* web_main() takes ownership */
};

/* Runs until SIGTERM, which must have been blocked before the fork. Returns the exit
 * code, 0 or 1; errors are logged. */
int web_main(const struct web_start *start);

#endif
