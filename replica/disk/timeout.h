/* replica/disk/timeout.h: a folder on a mount that may be away or hang, for reading only. A read that hangs ends
 * with an error. */
#ifndef REPLICA_DISK_TIMEOUT_H
#define REPLICA_DISK_TIMEOUT_H
#include "replica/disk/disk.h"

/* Of the operations there are open, close, size, read and list. Once one of them has taken so many seconds, it and all later ones are ERR_IO.
 * Returns 0, or errno: ETIMEDOUT if the folder does not answer. */
int disk_timeout_open(const char *path, unsigned seconds, struct disk **disk);
/* True if an operation has not ended in time. */
bool disk_timeout_hangs(const struct disk *disk);
void disk_timeout_close(struct disk *disk);

#endif
