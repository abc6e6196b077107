/* common/base/landlock.h: Sandboxes etcd and the history process, which run as the
 * node's user, so that they cannot read the node's key or change its log. Source: landlock(7). */
#ifndef REPLICA_ETCD_WARDEN_LANDLOCK_H
#define REPLICA_ETCD_WARDEN_LANDLOCK_H
#include <stdbool.h>

/* Restricts this process to reading `program` and the system directories (/usr, /etc,
 * /run and the like), and to writing beneath `dir`. Requires no_new_privs. Does nothing
 * on a kernel without Landlock. Returns false, with errno set, if the kernel has Landlock
 * but rejects the rules. */
bool landlock_enter(const char *program, const char *dir);

/* Like landlock_enter(), but allows nothing except reading the files and directories
 * in `paths`, which ends in NULL. */
bool landlock_enter_read_only(const char *const *paths);

/* Returns true if this process can use Landlock. A seccomp filter may hide it. */
bool landlock_available(void);

#endif
