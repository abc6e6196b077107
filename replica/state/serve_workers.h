/* replica/state/serve_workers.h: Serves the workers in the state process: receives their
 * requests (common/request/msg.h), submits them to the node, and sends the responses. */
#ifndef REPLICA_STATE_SERVE_WORKERS_H
#define REPLICA_STATE_SERVE_WORKERS_H
#include "common/base/err.h"
#include "replica/state/write_queue.h"

/* Extra connections for `tallyctl add`, which uses the workers' socket. */
enum { WORKERS_CTL_CLIENTS_MAX = 64 };

struct workers;

/* Starts listening. The node must deliver its responses through completion_deliver().
 * Errors: as door_open(). */
enum err workers_open(struct write_queue *queue, struct workers **workers);
/* Returns a descriptor that is readable while workers_receive() has work to do. */
int workers_fd(const struct workers *w);

/* Handles a bounded batch of incoming messages. Reads are served at once. Writes go
 * through the write queue, and the caller must then commit them.
 * Errors: as node_count() */
enum err workers_receive(struct workers *w);
/* Sends the buffered responses. Call this after each node_commit() and
 * node_maintain(). */
void workers_flush(struct workers *w);

#endif
