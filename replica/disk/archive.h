/* replica/disk/archive.h: the folder for old segments of the log. Several logs may go into one: each new state directory
 * begins with segment 1 again, and so does a restored backup or a witness with the same tally.conf.
 *
 * Nothing there is ever replaced. The first log's segments stand in the folder itself. Once a log finds another content
 * under a segment's name, that segment and all later ones go into a folder in there that is this log's alone. Its name is
 * the target of the symbolic link `.archive` beside the log's files, so it goes with the log, and not with a backup. */
#ifndef REPLICA_DISK_ARCHIVE_H
#define REPLICA_DISK_ARCHIVE_H
#include <stdbool.h>

#include "common/base/err.h"
#include "replica/disk/copy.h"

enum { DISK_ARCHIVE_OWN = 16 }; /* hexadecimal digits in the name of a log's own folder */

/* Read the name of the log's own folder in the archive. log: descriptor of the log's folder. Returns false if it has none. */
bool disk_archive_own(int log, char own[DISK_ARCHIVE_OWN + 1]);
/* True if a log's own folder may have this name. */
bool disk_archive_is_own(const char *name);

/* Put a file of the log's folder into the archive, too; the folders are given as descriptors. That takes as long as the disks need, or
 * for ever: meant for a thread of its own. What the archive has is durable on ERR_OK, and all may be repeated after a crash at any moment.
 * A file that the archive has already, byte for byte, is not stored again.
 * Errors: ERR_NOT_FOUND  it is not in the log's folder
 *         ERR_REFUSED    the archive does not take it: errno says why. All are logged, but for a copy that watch->stop has ended */
enum err disk_archive_put(int log, int archive, const char *name,
                          struct disk_copy_watch *watch);

#endif
