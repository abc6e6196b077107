#include "replica/disk/archive.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <sodium.h>
#include <stdbool.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "common/base/log.h"
#include "replica/disk/copy.h"

enum { PIECE = 64 * 1024 };

static const char own_link[] = ".archive";

/* ---- one file ---- */

/* One file on its way from the log's folder into the archive. */
struct archiving {
    int log, archive; /* descriptors of the folders */
    const char *name;
    struct disk_copy_watch *watch;
};

/* Up to PIECE bytes; fewer only at the file's end. -1: an error. */
static ssize_t read_piece(int fd, uint8_t *to)
{
    size_t got = 0;
    ssize_t n = 1;

    while (got < PIECE && n != 0) {
        n = read(fd, to + got, PIECE - got);
        if (n < 0 && errno != EINTR)
            return -1;
        got += n > 0 ? (size_t)n : 0;
    }
    return (ssize_t)got;
}

static bool same_bytes(int a, int b)
{
    uint8_t piece[2][PIECE];
    ssize_t len;

    do {
        len = read_piece(a, piece[0]);
        if (len < 0 || read_piece(b, piece[1]) != len ||
            memcmp(piece[0], piece[1], (size_t)len) != 0)
            return false;
    } while (len > 0);
    return true;
}

/* O_NONBLOCK: what has the name may be anything, and nobody may wait for it. */
static int open_file(int folder, const char *name)
{
    struct stat st;
    int fd = openat(folder, name, O_RDONLY | O_CLOEXEC | O_NOFOLLOW | O_NONBLOCK);

    if (fd < 0 || (fstat(fd, &st) == 0 && S_ISREG(st.st_mode)))
        return fd;
    close(fd);
    return -1;
}

/* True if the archive has the same file already, durably. */
static bool has_same(int log, int to, const char *name)
{
    int here = open_file(log, name), there = open_file(to, name);
    bool same = here >= 0 && there >= 0 && same_bytes(here, there) && fsync(there) == 0;

    if (here >= 0)
        close(here);
    if (there >= 0)
        close(there);
    return same;
}

/* Returns 0, or -1 with errno: EEXIST only if the name is taken by another content. */
static int put(const struct archiving *a, int to)
{
    if (disk_copy(a->log, to, a->name, a->watch) == 0)
        return 0;
    if (errno != EEXIST)
        return -1;
    if (has_same(a->log, to, a->name))
        return 0;
    errno = EEXIST;
    return -1;
}

/* ---- which folder ---- */

bool disk_archive_is_own(const char *name)
{
    return strlen(name) == DISK_ARCHIVE_OWN &&
           strspn(name, "0123456789abcdef") == DISK_ARCHIVE_OWN;
}

bool disk_archive_own(int log, char own[DISK_ARCHIVE_OWN + 1])
{
    char target[DISK_ARCHIVE_OWN + 1];
    ssize_t len = readlinkat(log, own_link, target, sizeof target);

    if (len != DISK_ARCHIVE_OWN)
        return false;
    target[DISK_ARCHIVE_OWN] = '\0';
    memcpy(own, target, sizeof target);
    return disk_archive_is_own(own);
}

static int draw_own(int log, char own[DISK_ARCHIVE_OWN + 1])
{
    uint64_t drawn;

    randombytes_buf(&drawn, sizeof drawn);
    snprintf(own, DISK_ARCHIVE_OWN + 1, "%016" PRIx64, drawn);
    if (unlinkat(log, own_link, 0) != 0 && errno != ENOENT)
        return -1;
    return symlinkat(own, log, own_link) == 0 ? fsync(log) : -1;
}

static int put_own(const struct archiving *a, const char *own)
{
    int folder, result, error;

    if (mkdirat(a->archive, own, 0700) != 0 && errno != EEXIST)
        return -1;
    folder = openat(a->archive, own, O_RDONLY | O_DIRECTORY | O_CLOEXEC | O_NOFOLLOW);
    if (folder < 0)
        return -1;
    result = put(a, folder);
    if (result == 0)
        result = fsync(folder);
    error = errno;
    close(folder);
    errno = error;
    return result;
}

static int put_anew(const struct archiving *a)
{
    char own[DISK_ARCHIVE_OWN + 1];

    if (draw_own(a->log, own) != 0 || put_own(a, own) != 0)
        return -1;
    log_warn("the archive has another log's %s already, which stays as it is: this log's "
             "old segments go into the folder %s there from now on",
             a->name, own);
    return 0;
}

static enum err refused(const struct archiving *a)
{
    const int error = errno;
    bool gone;

    if (error == ECANCELED)
        return ERR_REFUSED;
    if (err_errno("archive", a->name) == ERR_FULL)
        log_error("cannot archive %s: no space left", a->name);
    gone = faccessat(a->log, a->name, F_OK, 0) != 0 && errno == ENOENT;
    errno = error;
    return gone ? ERR_NOT_FOUND : ERR_REFUSED;
}

/* To put a file there would be to remove it: it has the same already. */
static bool is_the_log(const struct archiving *a)
{
    struct stat log, archive;

    return fstat(a->log, &log) == 0 && fstat(a->archive, &archive) == 0 &&
           log.st_dev == archive.st_dev && log.st_ino == archive.st_ino;
}

static enum err take(const struct archiving *a)
{
    char own[DISK_ARCHIVE_OWN + 1];
    int result;

    if (is_the_log(a)) {
        log_error("the archive is the log's own folder: %s stays there", a->name);
        errno = EINVAL;
        return ERR_REFUSED;
    }
    result = disk_archive_own(a->log, own) ? put_own(a, own) : put(a, a->archive);
    if (result != 0 && errno == EEXIST)
        result = put_anew(a);
    if (result == 0)
        result = fsync(a->archive);
    return result == 0 ? ERR_OK : refused(a);
}

enum err disk_archive_put(int log, int archive, const char *name,
                          struct disk_copy_watch *watch)
{
    return take(&(struct archiving){
        .log = log, .archive = archive, .name = name, .watch = watch});
}
