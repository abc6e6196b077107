#include "replica/disk/remove.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "common/base/log.h"

static enum err stays(const char *name)
{
    if (errno == ENOENT)
        return err_errno("remove", name);
    log_warn("cannot remove %s, which nobody needs any more: %s. It stays until the "
             "next checkpoint at least",
             name, strerror(errno));
    return ERR_EXISTS;
}

enum err disk_remove(int folder, const char *name, const char *path)
{
    if (unlinkat(folder, name, 0) != 0)
        return stays(name);
    /* Files go one after the other. After a crash a later one must not be gone while this one is back. */
    return fsync(folder) == 0 ? ERR_OK : err_errno("sync", path);
}

enum err disk_rename(int folder, const char *name, const char *to, const char *path)
{
    if (renameat(folder, name, folder, to) != 0)
        return stays(name);
    return fsync(folder) == 0 ? ERR_OK : err_errno("sync", path);
}
