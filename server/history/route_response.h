/* server/history/route_response.h: Computes GET /v1/prices/check. */
#ifndef SERVER_HISTORY_ROUTE_RESPONSE_H
#define SERVER_HISTORY_ROUTE_RESPONSE_H
#include "server/history/context.h"

/* Returns the response, or NULL with the cause in *c. */
json_t *history_route_response(struct history_context *c);

#endif
