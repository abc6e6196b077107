/* replica/state/pending_worker_requests.h: Tracks the workers' in-flight requests, and batches the
 * responses to each worker into one message. Requests complete independently, some at
 * once and some after seconds. No I/O.
 *
 * A worker that loses its connection resends its outstanding requests. If such a request
 * is still in flight here, it is not submitted again: its response is just redirected to
 * the new connection. */
#ifndef REPLICA_STATE_PENDING_WORKER_REQUESTS_H
#define REPLICA_STATE_PENDING_WORKER_REQUESTS_H
#include <stdbool.h>
#include <stdint.h>

#include "common/base/err.h"
#include "common/request/author.h"
#include "common/request/msg.h"

struct pending;

struct pending_config {
    /* Submits a request to the node. The response must be passed to completion_deliver()
     * with this completion id, during the call or later, once for each count of a report. The strings in *request are
     * valid only during the call. Returns false to stop submitting the rest of the
     * message. */
    bool (*submit)(void *arg, const struct msg_request *request, uint64_t completion_id);
    /* Returns the node's current position, as node_position() does. */
    struct position (*position)(void *arg);
    /* Sends a message to a worker, which may have disconnected since its request. */
    void (*send)(void *arg, uint64_t worker, const void *message, size_t len);
    void *arg;
    /* Optional. Returns the author of a connection's requests, or NULL. */
    const struct author *(*author)(void *arg, uint64_t worker);
};

/* Returns NULL if out of memory. */
struct pending *pending_new(const struct pending_config *config);
/* Frees the table. Requests still in flight get no response. Accepts NULL. */
void pending_free(struct pending *p);

/* Submits the items of a REQUEST message. A request that only a later version supports
 * gets STATUS_ERROR. `worker` is passed back to config.send().
 * Errors: ERR_MALFORMED  the first bad item and all later ones were not submitted
 *         ERR_MEMORY     some items were not submitted; the worker must resend them */
enum err pending_receive(struct pending *p, uint64_t worker, struct reader *r,
                         unsigned items);

/* Sends all buffered responses. Call this before and after anything that blocks, such as
 * a sync. */
void pending_flush(struct pending *p);

#endif
