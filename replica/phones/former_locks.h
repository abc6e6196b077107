/* replica/phones/former_locks.h: The locks that a node had before `tallyctl cluster join --merge`, and
 * that the cluster does not have yet. They apply to the node's own calls. No I/O. */
#ifndef REPLICA_PHONES_FORMER_LOCKS_H
#define REPLICA_PHONES_FORMER_LOCKS_H
#include <jansson.h>

#include "replica/engine/core/core.h"

/* The locks are NULL, or {"manual": {KEY: true}, "fraud": {KEY: true}} with the stored keys as listings
 * show them. Setting them takes the reference, and the other two functions lend one. */
void former_locks_set(json_t *all);
json_t *former_locks_get(void);
json_t *former_locks_list(bool is_manual);

/* Forgets the locks that `core` has. Returns true if there were any. */
bool former_locks_forget_arrived(const struct core *core, unsigned country);
/* If a call's request has read one of the locks, this makes the response show it. */
void former_locks_apply(const struct msg_request *request, struct msg_response *response);

#endif
