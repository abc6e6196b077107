/* replica/warden/landlock.h: keeps etcd, which runs as the node's user, from the node's key and log. Source: landlock(7). */
#ifndef REPLICA_WARDEN_LANDLOCK_H
#define REPLICA_WARDEN_LANDLOCK_H
#include <stdbool.h>

/* From now on this process can read only /usr, /etc, /run and the like and the program, and change only what is in `folder`. A kernel
 * without Landlock leaves it as it is. It needs no_new_privs. Returns false, with errno, if a kernel with Landlock refuses. */
bool landlock_enter(const char *program, const char *folder);

#endif
