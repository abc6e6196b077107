/* server/history/statement_response.h: Runs GET /v1/statements/NAME. */
#ifndef SERVER_HISTORY_STATEMENT_RESPONSE_H
#define SERVER_HISTORY_STATEMENT_RESPONSE_H
#include "server/history/context.h"

/* Returns the response, or NULL with the cause in *c. */
json_t *history_statement_response(struct history_context *c);

#endif
