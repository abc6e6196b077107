/* server/history/today_response.h: Computes GET /v1/today. The response has all names, whatever
 * the client's rights: server/api/today_cache.h shares it, and filters it for each client. */
#ifndef SERVER_HISTORY_TODAY_RESPONSE_H
#define SERVER_HISTORY_TODAY_RESPONSE_H
#include "server/history/context.h"

/* Returns the response, or NULL with the cause in *c. */
json_t *history_today_response(struct history_context *c);

#endif
