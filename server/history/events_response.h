/* server/history/events_response.h: Runs GET /v1/events. */
#ifndef SERVER_HISTORY_EVENTS_RESPONSE_H
#define SERVER_HISTORY_EVENTS_RESPONSE_H
#include "server/history/context.h"

/* Returns the response, or NULL with the cause in *c. */
json_t *history_events_response(struct history_context *c);

#endif
