/* server/history/report_response.h: Runs GET /v1/reports/NAME. */
#ifndef SERVER_HISTORY_REPORT_RESPONSE_H
#define SERVER_HISTORY_REPORT_RESPONSE_H
#include "server/history/context.h"

/* Returns the response, or NULL with the cause in *c. */
json_t *history_report_response(struct history_context *c);
/* Returns the members "intervals" and "time_zone" of a report that begins at since_ms, or NULL
 * with the cause in *c. */
json_t *history_report_calendar(struct history_context *c, uint64_t since_ms);

#endif
