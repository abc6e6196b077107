/* replica/state/former_locks_file.h: Keeps the locks of replica/phones/former_locks.h in a file, from
 * before the node sets its log aside until its merge has ended or is called off. The working
 * directory must be the state directory. */
#ifndef REPLICA_STATE_FORMER_LOCKS_FILE_H
#define REPLICA_STATE_FORMER_LOCKS_FILE_H
#include "replica/engine/core/core.h"

/* Call this once, before the other functions. A failure is logged. */
void former_locks_file_load(void);
/* Adds the locks of `core`. It keeps the others, so it can be repeated after a crash.
 * Errors: ERR_MEMORY, and those of state_dir_put() */
enum err former_locks_file_save(const struct core *core);
/* Forgets all the locks if no merge is unfinished. */
void former_locks_file_expire(void);
/* Also forgets those that `core` has. Call this before the lock file is updated. */
void former_locks_file_prune(const struct core *core, unsigned country);

#endif
