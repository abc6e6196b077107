/* replica/disk/snapshot.h: the files of a log's folder as they stand at one moment, for reading only.
 *
 * A node that runs meanwhile removes old checkpoints and old log. Whoever lists the files now and opens them later may miss what
 * belongs together, and take a good log for damaged. So all files are open here from the beginning: they can be read to the end,
 * and take up their room on the disk until then. */
#ifndef REPLICA_DISK_SNAPSHOT_H
#define REPLICA_DISK_SNAPSHOT_H
#include "common/base/err.h"
#include "replica/disk/disk.h"

/* Of the operations there are open, close, size, read and list. If the process may open fewer files than there are, only the
 * oldest ones, which go first, are open from the beginning.
 * Errors: ERR_NOT_FOUND, ERR_IO: logged
 *         ERR_MEMORY */
enum err disk_view_open(const char *path, struct disk **disk);
void disk_view_close(struct disk *disk);

#endif
