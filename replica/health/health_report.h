/* replica/health/health_report.h: Summarizes a node's health for the HTTP API, from its
 * responses to "status" and "peers" (replica/control/control.h). No I/O. */
#ifndef REPLICA_HEALTH_HEALTH_REPORT_H
#define REPLICA_HEALTH_HEALTH_REPORT_H
#include "replica/health/verdict.h"

/* Returns an object with "verdict" and "peers". With `detailed`, it also has "problems",
 * "nodes" and "calls"; server/api/openapi.json describes them all. Problems quote the names
 * that are in `status`. The caller owns the result, which is NULL if out of memory. */
json_t *health_report(const json_t *status, const json_t *peers,
                      const struct verdict_around *around, bool detailed);

#endif
