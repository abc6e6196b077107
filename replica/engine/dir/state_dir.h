/* replica/engine/dir/state_dir.h: The state directory: its contents, its ownership, and the lock that
 * limits it to one tallyd.
 *     FORMAT      STATE_FORMAT: marks a state directory and gives its format version
 *     lock        locked by the master; contains its process id
 *     node.key    the node's key pair (key.h)
 *     restored    STATE_RESTORED: present after a restore
 *     clock           the confirmed time (dir/clock_file.h)
 *     gaps            where the history is incomplete (dir/gap_files.h)
 *     last-backup     the time of the last rotated backup (dir/last_backup.h)
 *     fresh-start     whether an earlier state was lost (dir/fresh_start.h)
 *     history-cut     why history is shorter than keep-time (dir/history_cut.h)
 *     log-growth      the log's size on each of the last days (dir/log_growth.h)
 *     nodes, admissions, invitations, inventory, etcd/   created by tallyctl cluster (cluster/cluster_state_files.h)
 *     log/        segments and checkpoints (FORMAT.md)
 *     ipc/        sockets (common/ipc/ipc.h)
 *     entry.*, old/, renumber   left by a join (cluster/join.h)
 * deploy/debian/tally.postrm must know every name, to purge it. */
#ifndef REPLICA_ENGINE_DIR_STATE_DIR_H
#define REPLICA_ENGINE_DIR_STATE_DIR_H
#include <stddef.h>
#include <sys/types.h>

#include "common/base/err.h"
#include "common/conf/conf.h"

/* Contents of the FORMAT file, each "KIND VERSION\n". UNFINISHED_FORMAT marks a directory
 * that tallyctl is still filling, so that it is not mistaken for a complete one. */
#define STATE_FORMAT      "tally state 1\n"
#define BACKUP_FORMAT     "tally backup 1\n"
#define UNFINISHED_FORMAT "tally unfinished 1\n"

/* Marker file that exists from a restore from backup until the node has caught up with a
 * peer. Until then, the node's numbers would be stale. A single node has no peer to catch
 * up with. */
#define STATE_RESTORED "restored"

/* Creates the state directory (0700) if it is missing, checks that it is Tally's and in a
 * known format, locks it, and makes it the working directory. The master calls this
 * before it forks.
 * The lock is a flock() on *lock_fd and lasts while any process has that descriptor open:
 * the master and the state process keep it, and workers close it. If the previous master
 * has exited but its children still hold the lock, this waits up to 10 s.
 * Errors: ERR_REFUSED  another tallyd holds the lock, or the directory is not Tally's,
 *                      has a newer format or is writable by other users; logged with
 *                      advice
 *         ERR_IO, ERR_FULL, ERR_NOT_FOUND  it cannot be created or opened; logged */
enum err state_dir_enter(const struct conf *conf, int *lock_fd);

/* Returns the pid of the master that last locked the state directory, which must be the
 * working directory. Returns 0 if that master has exited or is unknown. */
pid_t state_dir_master(void);

/* Atomically creates or replaces a file (0600) in directory descriptor `dir`: writes
 * NAME.new, syncs it, and renames it. The caller must sync the directory. An `owner` and
 * `group` of -1 leave the file to the calling user.
 * Errors: ERR_IO (logged), ERR_FULL (not logged) */
enum err state_dir_replace(int dir, const char *name, const void *bytes, size_t len,
                           uid_t owner, gid_t group);
/* Syncs the directory at `path`, which error messages call `label`. */
enum err state_dir_sync(const char *path, const char *label);
/* Atomically writes a file (0600) at a path relative to the working directory, and syncs
 * the directory that contains it.
 * Errors: as state_dir_replace() */
enum err state_dir_put(const char *name, const void *bytes, size_t len);

#endif
