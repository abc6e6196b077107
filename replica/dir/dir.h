/* replica/dir/dir.h: the state directory: what stands in it, whose it is, and that one tallyd alone uses it.
 *     FORMAT      STATE_FORMAT: the folder is a state directory, in a format known here
 *     lock        locked by the master; holds its process id
 *     node.key    the node's key pair (key.h)
 *     restored    STATE_RESTORED, after a restore
 *     nodes, invitations, etcd/   of a cluster that tallyctl cluster has made (cluster/files.h)
 *     log/        segments and checkpoints (FORMAT.md)
 *     ipc/        sockets (common/ipc/ipc.h) */
#ifndef REPLICA_DIR_DIR_H
#define REPLICA_DIR_DIR_H
#include <stddef.h>
#include <sys/types.h>

#include "common/base/err.h"
#include "common/conf/conf.h"

/* What the file FORMAT says: of a state directory, of a backup, and of a folder that tallyctl has not filled yet, so that
 * nobody takes it for whole. Each stands for "KIND VERSION\n". */
#define STATE_FORMAT      "tally state 1\n"
#define BACKUP_FORMAT     "tally backup 1\n"
#define UNFINISHED_FORMAT "tally unfinished 1\n"

/* A file in the state directory of a node that was restored from a backup, until it has caught up with a peer: the
 * numbers that it would say before are of long ago. A lone node has nobody to catch up with. */
#define STATE_RESTORED "restored"

/* Before the fork, in the master: make the state directory (0700) if it is missing, check that it is Tally's and of a
 * format known here, take its lock, and make it the working directory. The lock is a flock() on *lock_fd: it is held as
 * long as any process has that descriptor open, so the master and the state process keep it and workers close it. If the
 * lock is held by a master that has ended, whose children are just ending, this waits up to 10 s.
 * Errors: ERR_REFUSED  another tallyd holds it, or the folder is not Tally's, or is of a newer
 *                      format, or others may write to it: logged with what to do
 *         ERR_IO, ERR_FULL, ERR_NOT_FOUND  it cannot be made or opened: logged */
enum err state_dir_enter(const struct conf *conf, int *lock_fd);

/* The master that last locked the working directory, a state directory; 0 if it has ended or is not known. */
pid_t state_dir_master(void);

/* Make a file (0600) in the working directory, whole or not at all: written as NAME.new, synced, renamed, folder synced.
 * Errors: ERR_IO, ERR_FULL; logged but for ERR_FULL. */
enum err state_dir_put(const char *name, const void *bytes, size_t len);

#endif
