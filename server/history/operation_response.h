/* server/history/operation_response.h: Builds the response to GET /v1/operations/ID, which lists the
 * changes that one operation has made to notes. */
#ifndef SERVER_HISTORY_OPERATION_RESPONSE_H
#define SERVER_HISTORY_OPERATION_RESPONSE_H
#include "server/history/context.h"

/* Returns NULL after setting c->code and c->error. */
json_t *history_operation_response(struct history_context *c);

#endif
