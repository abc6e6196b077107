/* replica/disk/nocow.h: what the file system is like that holds a log. The log is written over zeros that are already
 * there, so that a full disk stops no write. A file system that copies on write needs new room for that all the same. */
#ifndef REPLICA_DISK_NOCOW_H
#define REPLICA_DISK_NOCOW_H

/* Look at the folder, given as a descriptor, before files are made in it. On btrfs, new files are from now on written in
 * place, as `chattr +C` does it. If that is not possible, a warning says what it means. */
void disk_place_prepare(int folder);

#endif
