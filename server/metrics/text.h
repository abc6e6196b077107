/* server/metrics/text.h: the two texts that the node serves for monitoring, made of what all processes share in memory.
 * GET /metrics is Prometheus' text format, version 0.0.4. No I/O. */
#ifndef SERVER_METRICS_TEXT_H
#define SERVER_METRICS_TEXT_H
#include "replica/health/readiness.h"
#include "replica/shm/gauges.h"
#include "server/process/figures.h"

/* Both return text from malloc(), the caller's, or NULL without memory. */
char *metrics_text(const char *node_name, const struct figures *figures,
                   const struct gauges *gauges, const struct readiness *served);
/* "ok", or why nobody is served, after its name, and what to do in the second line. */
char *metrics_health(const struct readiness *served);

#endif
