/* replica/engine/disk/posix.c: the disk of a real machine. */
#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <linux/fs.h>
#include <linux/magic.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/stat.h>
#include <sys/vfs.h>
#include <unistd.h>

#include "common/base/fd_io.h"
#include "common/base/free_space.h"
#include "common/base/log.h"
#include "replica/engine/disk/disk.h"
#include "replica/engine/disk/remove.h"

enum { PIECE = 256 * 1024 }; /* bytes written or compared at a time when a file is made */

/* Files being made; what is found under such a name at the start is left over from a crash. */
static const char unfinished[] = ".new";

struct posix_file {
    struct disk_file file; /* must be first */
    int fd;
    char name[DISK_NAME_MAX + 1];
};

struct posix_disk {
    struct disk disk; /* first */
    int access;       /* to files: O_RDWR or O_RDONLY */
    int folder;       /* descriptor */
    char *path;
    void (*notify)(void *arg);
    void *notify_arg;
    /* The make under way. The thread owns `make`, `piece` and `result` until it sets `done`. */
    bool making;
    pthread_t thread;
    atomic_bool done;
    struct disk_make make;
    enum err result;
    uint8_t piece[PIECE], read_back[PIECE];
};

static struct posix_disk *posix(struct disk *disk)
{
    return (struct posix_disk *)disk;
}

static struct posix_file *posix_file(struct disk_file *file)
{
    return (struct posix_file *)file;
}

static void posix_close(struct disk_file *file)
{
    close(posix_file(file)->fd);
    free(file);
}

static enum err posix_size(struct disk_file *file, uint64_t *size)
{
    struct stat st;

    if (fstat(posix_file(file)->fd, &st) != 0)
        return err_errno("stat", posix_file(file)->name);
    *size = (uint64_t)st.st_size;
    return ERR_OK;
}

/* Tell of an ERR_FULL, which nobody has logged. Returns what to pass up. */
static enum err no_room(enum err err, const struct disk_file *file)
{
    if (err != ERR_FULL)
        return ERR_IO;
    log_error("%s: no space left to overwrite preallocated data: this file system is "
              "copy-on-write",
              ((const struct posix_file *)file)->name);
    return ERR_FULL;
}

static enum err posix_read(struct disk_file *file, uint64_t offset, void *to, size_t len,
                           size_t *got)
{
    ssize_t n = fd_read_all(posix_file(file)->fd, to, len, (off_t)offset);

    if (n < 0)
        return err_errno("read", posix_file(file)->name);
    *got = (size_t)n;
    return ERR_OK;
}

/* In place, in a file whose blocks are all there: only a file system that copies on write finds no space for it. */
static enum err posix_write(struct disk_file *file, uint64_t offset, const void *from,
                            size_t len)
{
    if (fd_write_all(posix_file(file)->fd, from, len, (off_t)offset))
        return ERR_OK;
    return no_room(err_errno("write", posix_file(file)->name), file);
}

static enum err posix_sync(struct disk_file *file)
{
    if (fdatasync(posix_file(file)->fd) == 0)
        return ERR_OK;
    return no_room(err_errno("sync", posix_file(file)->name), file);
}

static void posix_forget(struct disk_file *file)
{
    /* Only pages that are written: posix_fadvise(2). */
    (void)posix_fadvise(posix_file(file)->fd, 0, 0, POSIX_FADV_DONTNEED);
}

static void posix_deallocate(struct disk_file *file, uint64_t offset, uint64_t len)
{
    (void)fallocate(posix_file(file)->fd, FALLOC_FL_PUNCH_HOLE | FALLOC_FL_KEEP_SIZE,
                    (off_t)offset, (off_t)len);
}

static const struct disk_file_ops posix_file_ops = {
    .close = posix_close,
    .size = posix_size,
    .read = posix_read,
    .write = posix_write,
    .sync = posix_sync,
    .forget = posix_forget,
    .deallocate = posix_deallocate,
};

static const struct disk_file_ops read_only_file_ops = {
    .close = posix_close,
    .size = posix_size,
    .read = posix_read,
};

static enum err posix_open(struct disk *disk, const char *name, struct disk_file **file)
{
    struct posix_file *f = calloc(1, sizeof *f);

    if (f == NULL)
        return ERR_MEMORY;
    f->fd =
        openat(posix(disk)->folder, name, posix(disk)->access | O_CLOEXEC | O_NOFOLLOW);
    if (f->fd < 0) {
        free(f);
        /* A running node may have removed what is only looked at. */
        return errno == ENOENT && posix(disk)->access == O_RDONLY
                   ? ERR_NOT_FOUND
                   : err_errno("open", name);
    }
    snprintf(f->name, sizeof f->name, "%s", name);
    f->file.ops = posix(disk)->access == O_RDONLY ? &read_only_file_ops : &posix_file_ops;
    *file = &f->file;
    return ERR_OK;
}

/* A stream of the folder's entries of its own, which readdir() may move. */
static DIR *folder_stream(int folder)
{
    int fd = openat(folder, ".", O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    DIR *stream = fd < 0 ? NULL : fdopendir(fd);

    if (stream == NULL && fd >= 0)
        close(fd);
    return stream;
}

static enum err posix_list(struct disk *disk, void (*each)(void *arg, const char *name),
                           void *arg)
{
    DIR *stream = folder_stream(posix(disk)->folder);
    struct dirent *entry;
    bool failed;

    if (stream == NULL)
        return err_errno("list", posix(disk)->path);
    for (errno = 0; (entry = readdir(stream)) != NULL; errno = 0)
        if (entry->d_name[0] != '.')
            each(arg, entry->d_name);
    failed = errno != 0;
    if (failed)
        err_errno("list", posix(disk)->path);
    closedir(stream);
    return failed ? ERR_IO : ERR_OK;
}

/* There is no archive: archiver.h brings one. */
static enum err posix_remove(struct disk *disk, const char *name, bool archive)
{
    (void)archive;
    return disk_remove(posix(disk)->folder, name, posix(disk)->path);
}

/* ---- making files, in a thread: nothing here may touch more of the disk than the comment at
 * struct posix_disk grants ---- */

/* The bytes [offset, offset + len) that the file is to hold. */
static void make_piece(struct posix_disk *d, uint64_t offset, size_t len)
{
    const struct disk_make *make = &d->make;
    size_t given = offset < make->len ? make->len - (size_t)offset : 0;

    if (given > len)
        given = len;
    if (given > 0)
        memcpy(d->piece, (const uint8_t *)make->bytes + offset, given);
    memset(d->piece + given, 0, len - given);
}

static enum err make_write(struct posix_disk *d, int fd)
{
    for (uint64_t at = 0; at < d->make.size; at += PIECE) {
        size_t len = d->make.size - at < PIECE ? (size_t)(d->make.size - at) : PIECE;

        make_piece(d, at, len);
        if (!fd_write_all(fd, d->piece, len, (off_t)(d->make.offset + at)))
            return err_errno("write", d->make.name);
    }
    if (fsync(fd) != 0)
        return err_errno("sync", d->make.name);
    return ERR_OK;
}

/* The page cache would give back what was written, whatever the disk has kept. So it lets go of the file first, which it
 * can: all pages are synced. */
static enum err make_compare(struct posix_disk *d, int fd)
{
    /* Only whole pages are dropped, so the range starts at a page boundary. */
    const uint64_t from = d->make.offset / PIECE * PIECE,
                   to = (d->make.offset + d->make.size + PIECE - 1) / PIECE * PIECE;

    (void)posix_fadvise(fd, (off_t)from, (off_t)(to - from), POSIX_FADV_DONTNEED);
    for (uint64_t at = 0; at < d->make.size; at += PIECE) {
        size_t len = d->make.size - at < PIECE ? (size_t)(d->make.size - at) : PIECE;
        ssize_t got = fd_read_all(fd, d->read_back, len, (off_t)(d->make.offset + at));

        if (got < 0)
            return err_errno("read back", d->make.name);
        make_piece(d, at, len);
        if ((size_t)got < len || memcmp(d->piece, d->read_back, len) != 0) {
            log_alarm("%s: data read back differs from what was written", d->make.name);
            return ERR_CORRUPT;
        }
    }
    return ERR_OK;
}

static enum err posix_rename(struct disk *disk, const char *name, const char *to)
{
    return disk_rename(posix(disk)->folder, name, to, posix(disk)->path);
}

static uint64_t posix_room(struct disk *disk)
{
    return free_space_usable(free_space_of(posix(disk)->folder, NULL));
}

static void posix_discard(struct disk *disk, const char *name)
{
    char temporary[DISK_NAME_MAX + sizeof unfinished];

    snprintf(temporary, sizeof temporary, "%s%s", name, unfinished);
    unlinkat(posix(disk)->folder, temporary, 0);
}

static enum err make_prepare(const struct disk_make *make, int fd)
{
    struct posix_file written = {.file.ops = &read_only_file_ops, .fd = fd};

    memcpy(written.name, make->name, sizeof written.name);
    return make->prepare != NULL ? make->prepare(make->arg, &written.file) : ERR_OK;
}

static enum err make_file(struct posix_disk *d)
{
    const int create = d->make.continues ? 0 : O_CREAT | O_TRUNC;
    char name[DISK_NAME_MAX + sizeof unfinished];
    enum err err;
    int fd;

    if (d->make.spare > 0 && posix_room(&d->disk) < d->make.size + d->make.spare)
        return ERR_FULL;
    snprintf(name, sizeof name, "%s%s", d->make.name, unfinished);
    fd = openat(d->folder, name, O_RDWR | create | O_CLOEXEC | O_NOFOLLOW, 0600);
    if (fd < 0)
        return err_errno("create", name);
    err = make_prepare(&d->make, fd);
    if (err == ERR_OK)
        err = make_write(d, fd);
    if (err == ERR_OK)
        err = make_compare(d, fd);
    close(fd);
    if (err == ERR_OK && d->make.more)
        return ERR_OK;
    if (err == ERR_OK && renameat(d->folder, name, d->folder, d->make.name) != 0)
        err = err_errno("rename", name);
    if (err == ERR_OK && fsync(d->folder) != 0)
        return err_errno("sync", d->path);
    if (err != ERR_OK && !d->make.continues)
        unlinkat(d->folder, name, 0);
    return err;
}

static void *make_thread(void *arg)
{
    struct posix_disk *d = arg;

    d->result = make_file(d);
    atomic_store(&d->done, true);
    d->notify(d->notify_arg);
    return NULL;
}

static enum err posix_make(struct disk *disk, const struct disk_make *make)
{
    struct posix_disk *d = posix(disk);

    d->make = *make;
    atomic_store(&d->done, false);
    d->making = pthread_create(&d->thread, NULL, make_thread, d) == 0;
    /* Without memory for a thread's stack, delaying callers is better than exiting. */
    if (!d->making)
        make_thread(d);
    return ERR_OK;
}

static enum err posix_made(struct disk *disk)
{
    struct posix_disk *d = posix(disk);

    if (d->making && !atomic_load(&d->done))
        return ERR_AGAIN;
    if (d->making)
        pthread_join(d->thread, NULL);
    d->making = false;
    return d->result;
}

/* ---- the folder ---- */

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

/* Disables copy-on-write for new files on btrfs, like `chattr +C`, and logs a warning if
 * that fails, and on ZFS and bcachefs. The log overwrites preallocated zeros so that a
 * full disk cannot fail a write, but copy-on-write needs new space even to overwrite. */
static void disable_cow(int dir)
{
    struct statfs fs;
    unsigned type;

    if (fstatfs(dir, &fs) != 0)
        return;
    type = (unsigned)fs.f_type;
    if (type == BTRFS_SUPER_MAGIC && !set_nocow(dir))
        log_warn("the log is on btrfs, and copy-on-write cannot be disabled (chattr +C): "
                 "%s. If the file system fills up, counting stops immediately",
                 strerror(errno));
    if (type == ZFS_MAGIC || type == bcachefs_magic)
        log_warn("the log is on a copy-on-write file system: if it fills up, counting "
                 "stops immediately. Reserve space for the state directory, for example "
                 "with a ZFS reservation");
}

static void remove_unfinished(void *arg, const char *name)
{
    const struct posix_disk *d = arg;
    size_t len = strlen(name), end = sizeof unfinished - 1;

    if (len > end && strcmp(name + len - end, unfinished) == 0 &&
        unlinkat(d->folder, name, 0) != 0)
        log_warn("cannot remove %s, left over from a crash: %s", name, strerror(errno));
}

static const struct disk_ops posix_ops = {
    .open = posix_open,
    .list = posix_list,
    .remove = posix_remove,
    .make = posix_make,
    .made = posix_made,
    .discard = posix_discard,
    .rename = posix_rename,
    .room = posix_room,
};

static const struct disk_ops read_only_ops = {
    .open = posix_open,
    .list = posix_list,
};

static enum err open_folder(const char *path, int *fd)
{
    *fd = open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    return *fd < 0 ? err_errno("open", path) : ERR_OK;
}

static enum err open_disk(const char *path, const struct disk_ops *ops, int access,
                          struct posix_disk **disk)
{
    struct posix_disk *d = calloc(1, sizeof *d);
    enum err err;

    if (d == NULL)
        return ERR_MEMORY;
    d->disk.ops = ops;
    d->access = access;
    d->folder = -1;
    d->path = strdup(path);
    err = d->path == NULL ? ERR_MEMORY : open_folder(path, &d->folder);
    if (err == ERR_OK)
        *disk = d;
    else
        disk_posix_close(&d->disk);
    return err;
}

enum err disk_posix_open(const char *path, void (*notify)(void *arg), void *arg,
                         struct disk **disk)
{
    struct posix_disk *d;
    enum err err = open_disk(path, &posix_ops, O_RDWR, &d);

    if (err != ERR_OK)
        return err;
    d->notify = notify;
    d->notify_arg = arg;
    disable_cow(d->folder);
    err = posix_list(&d->disk, remove_unfinished, d);
    /* A file that a killed process renamed is seen, but its name may not be durable, and what is going to be
     * written into it is relied on. */
    if (err == ERR_OK && fsync(d->folder) != 0)
        err = err_errno("sync", path);
    if (err != ERR_OK) {
        disk_posix_close(&d->disk);
        return err;
    }
    *disk = &d->disk;
    return ERR_OK;
}

enum err disk_posix_open_read_only(const char *path, struct disk **disk)
{
    struct posix_disk *d;
    enum err err = open_disk(path, &read_only_ops, O_RDONLY, &d);

    if (err == ERR_OK)
        *disk = &d->disk;
    return err;
}

void disk_posix_close(struct disk *disk)
{
    struct posix_disk *d = posix(disk);

    if (d->making)
        pthread_join(d->thread, NULL);
    if (d->folder >= 0)
        close(d->folder);
    free(d->path);
    free(d);
}
