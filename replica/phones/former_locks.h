/* replica/phones/former_locks.h: Keeps a node's locks in force for its own calls while `tallyctl
 * cluster join --merge` has yet to bring them into the cluster, however long that takes.
 *
 * The node saves its locks before it sets its log aside. Each applies until the cluster has it, or
 * until the merge has ended or is called off. The working directory must be the state directory. */
#ifndef REPLICA_PHONES_FORMER_LOCKS_H
#define REPLICA_PHONES_FORMER_LOCKS_H
#include <jansson.h>

#include "replica/engine/core/core.h"

/* {"manual": {KEY: true}, "fraud": {KEY: true}}, with the stored keys as listings show them. */
#define FORMER_LOCKS_FILE "former-locks"

/* Reads the file. Call this once, before the other functions. A failure is logged. */
void former_locks_load(void);
/* Adds the locks of `core` to the file. It keeps the others, so it can be repeated after a crash.
 * Errors: ERR_MEMORY, and those of state_dir_put() */
enum err former_locks_save(const struct core *core);
/* Forgets the locks that no longer apply. */
void former_locks_prune(const struct core *core, unsigned country);

/* Returns the borrowed object whose keys have that kind of lock, or NULL. */
json_t *former_locks_list(bool is_manual);
/* If a call's request has read one of these locks, this makes the response show it. */
void former_locks_apply(const struct msg_request *request, struct msg_response *response);

#endif
