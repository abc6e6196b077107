#include "replica/disk/nocow.h"

#include <errno.h>
#include <linux/fs.h>
#include <linux/magic.h>
#include <stdbool.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/vfs.h>

#include "common/base/log.h"

/* File system magic numbers that linux/magic.h lacks, because ZFS and bcachefs are out of
 * tree. */
enum { ZFS_MAGIC = 0x2fc12fc1 };
static const unsigned bcachefs_magic = 0xca451a4e;

/* Sets FS_NOCOW_FL on the directory, and returns false on failure. Only new files inherit
 * the flag: existing segments stay copy-on-write until the log moves past them. */
static bool set_nocow(int dir)
{
    int flags;

    if (ioctl(dir, FS_IOC_GETFLAGS, &flags) != 0)
        return false;
    if ((flags & FS_NOCOW_FL) != 0)
        return true;
    flags |= FS_NOCOW_FL;
    return ioctl(dir, FS_IOC_SETFLAGS, &flags) == 0;
}

void disk_nocow_prepare(int dir)
{
    struct statfs fs;
    unsigned type;

    if (fstatfs(dir, &fs) != 0)
        return;
    type = (unsigned)fs.f_type;
    if (type == BTRFS_SUPER_MAGIC && !set_nocow(dir))
        log_warn(
            "the log is on btrfs, and cannot be written in place (chattr +C): %s. When that file system is full, counting "
            "stops at once",
            strerror(errno));
    if (type == ZFS_MAGIC || type == bcachefs_magic)
        log_warn(
            "the log is on a file system that writes nothing in place: when it is full, counting stops at once. Reserve room "
            "for the state directory, such as with a ZFS reservation");
}
