/* server/metrics/prometheus_text.h: Renders the bodies of /metrics (Prometheus text format 0.0.4)
 * and /healthz from the statistics in shared memory. No I/O. */
#ifndef SERVER_METRICS_PROMETHEUS_TEXT_H
#define SERVER_METRICS_PROMETHEUS_TEXT_H
#include "replica/health/readiness.h"
#include "replica/shm/gauges.h"
#include "server/process/figures.h"

/* Returns the body of /metrics, which the caller frees, or NULL if out of memory. */
char *metrics_text(const char *node_name, const struct figures *figures,
                   const struct gauges *gauges, const struct readiness *readiness);
/* Returns the body of /healthz: "ok", or "REASON: explanation" with the remedy on a
 * second line. The caller frees it. Returns NULL if out of memory. */
char *metrics_text_health(const struct readiness *readiness);

#endif
