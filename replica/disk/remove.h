/* replica/disk/remove.h: remove a file that nobody needs any more. That may fail for as long as something is mounted on the
 * file, it has a flag, or a file server holds it: that is no reason to stop counting. */
#ifndef REPLICA_DISK_REMOVE_H
#define REPLICA_DISK_REMOVE_H
#include "common/base/err.h"

/* Remove `name` from a folder, a descriptor, whose path is for messages. Durable when it returns ERR_OK.
 * Errors: ERR_EXISTS     it cannot be removed, and stays
 *         ERR_NOT_FOUND
 *         ERR_IO         the folder cannot be synced. All are logged. */
enum err disk_remove(int folder, const char *name, const char *path);
/* The same, but the file gets another name. */
enum err disk_rename(int folder, const char *name, const char *to, const char *path);

#endif
