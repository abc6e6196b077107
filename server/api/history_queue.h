/* server/api/history_queue.h: The requests for reports and events that are in progress. Once
 * the state process has authorized a request, the API process only relays it to and from a
 * history process (server/history/job.h). */
#ifndef SERVER_API_HISTORY_QUEUE_H
#define SERVER_API_HISTORY_QUEUE_H
#include <jansson.h>

#include "common/conf/conf.h"
#include "server/process/helper.h"
#include "server/process/mhd.h"

enum { HISTORY_QUEUE_MAX = 32 };

struct history_queue {
    struct helper helper;
    struct history_request *slot[HISTORY_QUEUE_MAX];
};

/* One request. Zero-initialize it. */
struct history_request {
    unsigned code; /* the HTTP status, or 0 while it is undecided */
    /* The response if `code` is 200, and otherwise the error message. It ends in a NUL, and is
     * valid until history_queue_release(). */
    const char *text;
    struct helper_job job;
    uint64_t deadline_ms;
    struct history_request **slot;
    struct MHD_Connection *suspended;
};

/* As for helper_open(). */
enum err history_queue_open(struct history_queue *queue, const struct conf *conf);
/* Advances the jobs, and resumes the connections of those that end. With `give_up`, all fail. */
void history_queue_poll(struct history_queue *queue, bool give_up);
void history_queue_pollfds(const struct history_queue *queue,
                           struct pollfd fds[HISTORY_QUEUE_MAX]);

/* Returns the request by which the state process authorizes `call`, or NULL if out of memory. */
json_t *history_queue_authorization(const json_t *call);
/* Starts the job and suspends the connection, or sets request->code. `node` is the state
 * process's response. */
void history_queue_start(struct history_queue *queue, struct history_request *request,
                         json_t *call, json_t *node, struct MHD_Connection *connection);
/* Frees the request's slot and job, if it has them. That ends the job's process. */
void history_queue_release(struct history_request *request);

#endif
