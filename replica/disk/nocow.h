/* replica/disk/nocow.h: Disables copy-on-write for the log where possible. The log
 * overwrites preallocated zeros so that a full disk cannot fail a write, but a
 * copy-on-write file system needs new space even for an overwrite. */
#ifndef REPLICA_DISK_NOCOW_H
#define REPLICA_DISK_NOCOW_H

/* Call this with a descriptor of the log directory before creating files in it. On btrfs,
 * it disables copy-on-write for new files, like `chattr +C`. It logs a warning if that
 * fails, and on ZFS and bcachefs. */
void disk_nocow_prepare(int dir);

#endif
