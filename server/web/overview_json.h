/* server/web/overview_json.h: Builds the JSON document for the overview page and API
 * clients. No I/O. The document's members:
 *   "node", "version"
 *   "running"   true if the node accepts counts, or soon will
 *   "verdict"   "ok", "attention" or "not ok"
 *   "problems"  [{"severity", "what", "do"}], as in tallyctl status
 *   "numbers"   "FINAL" or "PROVISIONAL"
 *   "peers"     {"count", "connected"}
 *   "counters"  [{"name", "total"}]
 *   "more"      true if some counters were omitted
 *   "calls"     {"open", "hour", "day"} for this node. "hour" has the calls in each of
 *               the last 60 minutes, "day" the average per minute in each of the last 144
 *               ten-minute periods. Both start with the oldest, and have null where
 *               unknown. */
#ifndef SERVER_WEB_OVERVIEW_JSON_H
#define SERVER_WEB_OVERVIEW_JSON_H
#include <stdbool.h>
#include <stdint.h>

#include "replica/health/readiness.h"
#include "server/web/call_rates.h"

struct overview_json_input {
    /* latest document from replica/shm/status.h; "" if there is none yet */
    const char *status_json;
    bool running; /* status_json comes from a state process that is still running */
    const struct readiness *readiness;
    uint64_t open_calls; /* calls in progress */
    const struct call_rates *rates;
    uint64_t now_ms; /* wall clock */
};

/* Returns the JSON document, which the caller frees, or NULL if out of memory. */
char *overview_json_render(const struct overview_json_input *input);

#endif
