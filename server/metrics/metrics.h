/* server/metrics/metrics.h: a process that serves figures over HTTP to whoever may connect: GET /metrics in Prometheus' text
 * format (version 0.0.4), and GET /healthz, 200 when the node takes calls and counts, or else 503, the
 * reason and what to do. It has no key, can open no file and has no way into the other processes: it reads memory that was
 * mapped before the forks, so a scrape disturbs no call. */
#ifndef SERVER_METRICS_METRICS_H
#define SERVER_METRICS_METRICS_H
#include "common/conf/conf.h"
#include "replica/shm/gauges.h"
#include "replica/shm/status.h"
#include "server/process/figures.h"

enum {
    METRICS_CONNECTIONS = 64, /* at once; the oldest ends for one more */
    METRICS_IDLE_S = 5,       /* then a connection is closed */
};

/* What the master prepared before it forked; all of it must live on. */
struct metrics_start {
    const struct conf *conf;
    const struct figures *figures;
    const struct gauges *gauges;
    const struct shm_status *shm_status;
    int listen_fd; /* it takes it over */
};

/* Run until SIGTERM, which is blocked since before the fork. Returns the exit code, 0 or 1; what went wrong was logged. */
int metrics_main(const struct metrics_start *start);

#endif
