/* replica/dir/disk_full.h: a start that fails because the disk is full. It needs none on most file systems. But those that copy on write
 * need room to write over old bytes, and some need it for the name of a socket. */
#ifndef REPLICA_DIR_DISK_FULL_H
#define REPLICA_DIR_DISK_FULL_H

enum { ROOM_NEEDED = 16 * 1024 * 1024 }; /* bytes that are free when the wait ends */

/* Wait, for as long as it takes, until the file system of the working directory has room. For a state process that has to
 * begin anew: the master starts the next one once this one ends, and would do so every second. SIGTERM ends it at once. */
void room_wait(void);

#endif
