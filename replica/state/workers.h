/* replica/state/workers.h: the workers' side of the state process: takes what they ask (common/request/msg.h), has the node count it, and
 * sends them the answers. */
#ifndef REPLICA_STATE_WORKERS_H
#define REPLICA_STATE_WORKERS_H
#include "common/base/err.h"
#include "replica/node/node.h"

enum { WORKERS_ADDS_MAX = 64 }; /* tallyctl add connects where workers do */

struct workers;

/* The node's answers come through completion_deliver(). Errors: as door_open(). */
enum err workers_open(struct node *node, struct workers **workers);
/* As door_fd(). */
int workers_fd(const struct workers *workers);

/* Take what has come, but no more than one commit should wait for. Counts are gathered: commit them. While the node is not
 * `ready` for counts, they are kept until workers_ask(); all else is answered.
 * Errors: as node_count(). */
enum err workers_take(struct workers *workers, bool ready);
/* The node is ready: ask it for the counts that were kept. Commit them. Errors: as node_count(). */
enum err workers_ask(struct workers *workers);
/* True if counts are kept for workers_ask(). */
bool workers_keep(const struct workers *workers);
/* Send the answers that the node has given: after each node_commit() and node_maintain(). */
void workers_send(struct workers *workers);

#endif
