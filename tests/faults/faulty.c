/* tests/faults/faulty.c: a library to be loaded ahead of libc (LD_PRELOAD), whose file functions fail when a
 * test says so: a disk that breaks under the real processes.
 *
 * FAULTY names a file of four bytes per function below, in that order: how many of the next calls, in any
 * process, fail, as int32 of this machine; behind them one int32 more, the errno. Then there is a sector that cannot be
 * read: an int32, the offset in its file, and the file's name or the end of its path, "" for none. The sector's whole page
 * cannot be read, until the whole page is written. A last int32 is the number of calls that still succeed before
 * the failures begin. A negative errno is a signal, which the failing process sends itself. The file is mapped when the library is loaded, before any sandbox is
 * entered.
 *
 * FAULTY_SYNC_MS makes a disk slow: each fdatasync takes so many milliseconds longer. */
#include <dlfcn.h>
#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdatomic.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/types.h>
#include <time.h>
#include <unistd.h>

enum function { FDATASYNC, FSYNC, PWRITE, PREAD, FUNCTIONS };
enum { PAGE = 4096 };

struct orders {
    atomic_int failures[FUNCTIONS];
    atomic_int error;
    atomic_int spoilt_at;
    char spoilt[64];
    atomic_int successes;
};

static struct orders *orders;
static struct timespec sync_time;

__attribute__((constructor)) static void faulty_slow_down(void)
{
    const char *text = getenv("FAULTY_SYNC_MS");
    const long ms = text == NULL ? 0 : strtol(text, NULL, 10);

    sync_time = (struct timespec){.tv_sec = ms / 1000, .tv_nsec = ms % 1000 * 1000000};
}

__attribute__((constructor)) static void faulty_load(void)
{
    const char *path = getenv("FAULTY");
    int fd = path == NULL ? -1 : open(path, O_RDWR | O_CLOEXEC);
    void *map;

    if (fd < 0)
        return;
    map = mmap(NULL, sizeof *orders, PROT_READ | PROT_WRITE, MAP_SHARED, fd, 0);
    close(fd);
    if (map != MAP_FAILED)
        orders = map;
}

/* Whether this call is one of those that are to fail; errno is set then. */
static int fails(enum function function)
{
    int left = orders == NULL ? 0 : atomic_load(&orders->failures[function]);

    if (left > 0 && atomic_fetch_sub(&orders->successes, 1) > 0)
        return 0;
    while (left > 0) {
        if (atomic_compare_exchange_weak(&orders->failures[function], &left, left - 1)) {
            errno = atomic_load(&orders->error);
            if (errno < 0)
                raise(-errno);
            return 1;
        }
    }
    return 0;
}

/* Whether any of these bytes is in the bad sector's page; errno is set then. */
static int is_spoilt(int fd, size_t len, off_t offset)
{
    char link[32], path[4096];
    size_t name;
    ssize_t n;

    if (orders == NULL || orders->spoilt[0] == '\0' ||
        orders->spoilt_at / PAGE < offset / PAGE ||
        orders->spoilt_at / PAGE * PAGE >= offset + (off_t)len)
        return 0;
    snprintf(link, sizeof link, "/proc/self/fd/%d", fd);
    n = readlink(link, path, sizeof path - 1);
    path[n > 0 ? n : 0] = '\0';
    name = strlen(orders->spoilt);
    if (strlen(path) <= name || path[strlen(path) - name - 1] != '/' ||
        strcmp(path + strlen(path) - name, orders->spoilt) != 0)
        return 0;
    errno = EIO;
    return 1;
}

/* Whether a write of these bytes fails at the bad sector, because only a part of its page is written. */
static int is_stuck(int fd, size_t len, off_t offset)
{
    off_t page;

    if (!is_spoilt(fd, len, offset))
        return 0;
    page = orders->spoilt_at / PAGE * PAGE;
    if (offset > page || offset + (off_t)len < page + PAGE)
        return 1;
    orders->spoilt[0] = '\0';
    return 0;
}

/* The function of this name that libc has. */
#define LIBC(type, name) ((type)(uintptr_t)dlsym(RTLD_NEXT, name))

typedef int sync_fn(int fd);
typedef ssize_t pwrite_fn(int fd, const void *from, size_t len, off_t offset);
typedef ssize_t pread_fn(int fd, void *to, size_t len, off_t offset);

int fdatasync(int fd)
{
    if (sync_time.tv_sec > 0 || sync_time.tv_nsec > 0)
        nanosleep(&sync_time, NULL);
    return fails(FDATASYNC) ? -1 : LIBC(sync_fn *, "fdatasync")(fd);
}

int fsync(int fd)
{
    return fails(FSYNC) ? -1 : LIBC(sync_fn *, "fsync")(fd);
}

ssize_t pwrite(int fd, const void *from, size_t len, off_t offset)
{
    return fails(PWRITE) || is_stuck(fd, len, offset)
               ? -1
               : LIBC(pwrite_fn *, "pwrite")(fd, from, len, offset);
}

ssize_t pread(int fd, void *to, size_t len, off_t offset)
{
    return fails(PREAD) || is_spoilt(fd, len, offset)
               ? -1
               : LIBC(pread_fn *, "pread")(fd, to, len, offset);
}
