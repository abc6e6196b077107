/* server/api/history_request.h: The requests that read the log. Once the state process has
 * authorized one, it is relayed to and from a history process (server/history/job.h). */
#ifndef SERVER_API_HISTORY_REQUEST_H
#define SERVER_API_HISTORY_REQUEST_H
#include <jansson.h>

#include "common/conf/conf.h"
#include "server/api/job_queue.h"

/* As for helper_open(). */
enum err history_request_open_queue(struct job_queue *queue, const struct conf *conf);
/* Returns the next request to the state process, or NULL if out of memory. If `call` has "labels", the first
 * ones fetch those page by page, and `labels` has the pages so far. The last one authorizes the call. */
json_t *history_request_next(const json_t *call, const json_t *labels);
/* If `response` is such a page, this adds it to *labels, which starts as NULL, and returns true. */
bool history_request_add_labels(json_t **labels, json_t *response);

/* A query of calls also needs their corrections, which follow the authorization in pages. Pass each of
 * these responses to the first function, which collects them in *node. While that returns true, send
 * the request that the second returns. Then *node, unless it is NULL, stands for the last response. The
 * caller releases *node. */
bool history_request_add_corrections(json_t **node, const json_t *call, json_t *response);
json_t *history_request_next_corrections(const json_t *call, const json_t *node);
/* Starts the job and suspends the connection, or fails the request. `node` is the state
 * process's response. */
void history_request_start(struct job_queue *queue, struct queued_job *request,
                           json_t *call, json_t *node, const json_t *labels,
                           struct MHD_Connection *connection);
/* Returns the HTTP status of a request that has ended. *text is the response if that is 200,
 * and otherwise the error message. It is valid until the request is released. */
unsigned history_request_result(const struct queued_job *request, const char **text);

#endif
