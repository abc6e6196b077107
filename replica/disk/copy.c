#include "replica/disk/copy.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <sodium.h>
#include <stdbool.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>
#include <sys/file.h>
#include <unistd.h>

#include "replica/disk/disk.h"

enum {
    PIECE = 64 * 1024,
    DIGITS = 16,
    UNFINISHED_SIZE = DISK_NAME_MAX + 1 + DIGITS + 4 + 1, /* NAME.DIGITS.new */
};

/* Nothing is replaced: EEXIST. */
static int rename_new(int folder, const char *old, const char *name)
{
    if (renameat2(folder, old, folder, name, RENAME_NOREPLACE) == 0)
        return 0;
    if (errno != EINVAL && errno != ENOSYS)
        return -1;
    /* rename(2): this file system, or the kernel, does not know the flag. link() replaces nothing either. */
    if (linkat(folder, old, folder, name, 0) != 0 || fsync(folder) != 0)
        return -1;
    return unlinkat(folder, old, 0);
}

/* ---- what a crash left ---- */

static bool is_unfinished(const char *entry, const char *name)
{
    size_t len = strlen(name);

    return strncmp(entry, name, len) == 0 && entry[len] == '.' &&
           strspn(entry + len + 1, "0123456789abcdef") == DIGITS &&
           strcmp(entry + len + 1 + DIGITS, ".new") == 0;
}

/* Another log may be copying its file of the same name at this moment: then it holds the lock. */
static void remove_if_left(int folder, const char *entry)
{
    int fd = openat(folder, entry, O_RDWR | O_CLOEXEC | O_NOFOLLOW | O_NONBLOCK);

    if (fd < 0)
        return;
    if (flock(fd, LOCK_EX | LOCK_NB) == 0)
        unlinkat(folder, entry, 0);
    close(fd);
}

static void remove_left(int folder, const char *name)
{
    int fd = openat(folder, ".", O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    DIR *stream = fd < 0 ? NULL : fdopendir(fd);
    const struct dirent *entry;

    if (stream == NULL) {
        if (fd >= 0)
            close(fd);
        return;
    }
    while ((entry = readdir(stream)) != NULL)
        if (is_unfinished(entry->d_name, name))
            remove_if_left(folder, entry->d_name);
    closedir(stream);
}

/* ---- the copy ---- */

static int write_all(int fd, const uint8_t *from, size_t len)
{
    while (len > 0) {
        ssize_t n = write(fd, from, len);

        if (n < 0 && errno != EINTR)
            return -1;
        from += n > 0 ? n : 0;
        len -= n > 0 ? (size_t)n : 0;
    }
    return 0;
}

static int copy_bytes(int from, int to, struct disk_copy_watch *watch)
{
    uint8_t piece[PIECE];
    ssize_t n;

    while ((n = read(from, piece, sizeof piece)) != 0) {
        atomic_fetch_add(&watch->pieces, 1);
        if (atomic_load(&watch->stop)) {
            errno = ECANCELED;
            return -1;
        }
        if ((n < 0 && errno != EINTR) || (n > 0 && write_all(to, piece, (size_t)n) != 0))
            return -1;
    }
    return fsync(to);
}

/* The lock tells other logs that this file is no leftover. It is of no use on a file system without locks, where
 * remove_if_left() gets none either. */
static int make_copy(int from, int to, const char *name, const char *unfinished,
                     struct disk_copy_watch *watch)
{
    int fd = openat(to, unfinished, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC | O_NOFOLLOW,
                    0600);
    int result, error;

    if (fd < 0)
        return -1;
    (void)flock(fd, LOCK_EX | LOCK_NB);
    result = copy_bytes(from, fd, watch);
    if (result == 0)
        result = rename_new(to, unfinished, name);
    error = errno;
    if (result != 0)
        unlinkat(to, unfinished, 0);
    close(fd);
    errno = error;
    return result;
}

int disk_copy(int from, int to, const char *name, struct disk_copy_watch *watch)
{
    char unfinished[UNFINISHED_SIZE];
    uint64_t drawn;
    int fd, result, error;

    if (linkat(from, name, to, name, 0) == 0)
        return 0;
    if (errno == ENOENT || errno == EEXIST)
        return -1;
    if (faccessat(to, name, F_OK, AT_SYMLINK_NOFOLLOW) == 0) {
        errno = EEXIST;
        return -1;
    }
    fd = openat(from, name, O_RDONLY | O_CLOEXEC | O_NOFOLLOW);
    if (fd < 0)
        return -1;
    remove_left(to, name);
    randombytes_buf(&drawn, sizeof drawn);
    snprintf(unfinished, sizeof unfinished, "%s.%016" PRIx64 ".new", name, drawn);
    result = make_copy(fd, to, name, unfinished, watch);
    error = errno;
    close(fd);
    errno = error;
    return result;
}
