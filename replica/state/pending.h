/* replica/state/pending.h: what workers have asked and have no answer to yet, and the answers that go to each worker in one message.
 * Each question is answered by itself, at once or after seconds. No I/O.
 *
 * A worker whose connection broke asks again what has no answer. If such a question still waits here, the node is not asked
 * twice: only the way back changes. */
#ifndef REPLICA_STATE_PENDING_H
#define REPLICA_STATE_PENDING_H
#include <stdbool.h>
#include <stdint.h>

#include "common/base/err.h"
#include "common/request/msg.h"

struct pending;

struct pending_config {
    /* Ask the node, and give the answer to completion_deliver() with this ticket: from within, or later. The texts of *ask are good
     * until this returns. False: ask no more now. */
    bool (*submit)(void *arg, const struct msg_request *request, uint64_t completion_id);
    /* Where the log stands: as node_position(). */
    struct position (*position)(void *arg);
    /* The worker may have gone. */
    void (*send)(void *arg, uint64_t worker, const void *message, size_t len);
    /* A limit of this node forbade a count, for the log. NULL: nobody wants to know. */
    void (*denied)(void *arg);
    void *arg;
};

/* NULL without memory. */
struct pending *pending_new(const struct pending_config *config);
/* Nothing is answered any more. */
void pending_free(struct pending *pending);

/* The items of an ASK. What only a later version knows is answered with STATUS_ERROR. worker: as config.send() takes it.
 * Errors: ERR_MALFORMED  nothing was asked from the first bad item on
 *         ERR_MEMORY     not all of it was asked: the worker has to ask again */
enum err pending_receive(struct pending *pending, uint64_t worker, struct reader *r,
                         unsigned items);

/* Send the answers that have gathered. To be called before anything is waited for, such as a sync, and afterwards. */
void pending_flush(struct pending *pending);

#endif
