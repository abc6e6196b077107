#include "common/base/log.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <poll.h>
#include <signal.h>
#include <stdarg.h>
#include <stdatomic.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <sys/mman.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

/* The header's names; the numbers are syslog(3)'s priorities. */
static const struct {
    const char *name;
    int priority;
} levels[] = {
    [LOG_LEVEL_ALARM] = {"alarm", 1}, [LOG_LEVEL_ERROR] = {"error", 3},
    [LOG_LEVEL_WARN] = {"warn", 4},   [LOG_LEVEL_INFO] = {"info", 6},
    [LOG_LEVEL_DEBUG] = {"debug", 7},
};

static const char *log_role = "tally";
static bool log_to_journal;

/* Once log_never_wait() was called, all processes share this. */
struct log_shared {
    _Atomic int level;
    _Atomic uint64_t dropped; /* lines, since log_never_wait() */
    _Atomic uint64_t untold;  /* those of them that no line has told of yet */
};
static struct log_shared log_here = {.level = LOG_LEVEL_INFO}, *log_shared = &log_here;

/* systemd sets JOURNAL_STREAM if standard output or standard error goes to the journal, and all children inherit it. Its value
 * is the device and the inode of that stream (systemd.exec(5)). */
static bool writes_to_journal(void)
{
    const char *stream = getenv("JOURNAL_STREAM");
    uint64_t device, inode;
    struct stat st;

    return stream != NULL &&
           sscanf(stream, "%" SCNu64 ":%" SCNu64, &device, &inode) == 2 &&
           fstat(STDERR_FILENO, &st) == 0 && st.st_dev == device && st.st_ino == inode;
}

void log_init(const char *role, enum log_level level)
{
    log_set_level(level);
    log_set_role(role);
}

void log_set_role(const char *role)
{
    log_role = role;
    log_to_journal = writes_to_journal();
    tzset(); /* Now, because a sandboxed worker cannot read the time zone's file later. */
}

void log_set_level(enum log_level level)
{
    atomic_store(&log_shared->level, (int)level);
}

int log_level_parse(const char *name, enum log_level *level)
{
    for (size_t i = LOG_LEVEL_ERROR; i <= LOG_LEVEL_DEBUG; i++) {
        if (strcasecmp(name, levels[i].name) == 0) {
            *level = (enum log_level)i;
            return 0;
        }
    }
    return -1;
}

const char *log_level_name(enum log_level level)
{
    return levels[level].name;
}

static int log_prefix(char *buf, size_t size, enum log_level level)
{
    struct timespec now;
    struct tm tm;
    char when[40];

    if (log_to_journal)
        return snprintf(buf, size, "<%d>%s: ", levels[level].priority, log_role);
    clock_gettime(CLOCK_REALTIME, &now);
    localtime_r(&now.tv_sec, &tm);
    strftime(when, sizeof when, "%Y-%m-%d %H:%M:%S", &tm);
    return snprintf(buf, size, "%s.%03ld %s: %s: ", when, now.tv_nsec / 1000000, log_role,
                    levels[level].name);
}

/* ---- writing without waiting ---- */

/* How a line is written without waiting for its reader. */
static enum {
    LOG_WAITS,  /* it is not: a file on disk, or log_never_wait() was not called */
    LOG_OPENED, /* log_fd is open a second time, and does not block */
    LOG_SOCKET, /* each send() says so */
    LOG_ASKS,   /* poll() tells whether there is room */
} log_way = LOG_WAITS;
static int log_fd = STDERR_FILENO;

/* A line ended in its middle: the next one begins with a newline. */
static _Atomic bool log_torn;

/* O_NONBLOCK belongs to the open file, which others use as well: a shell would read its terminal without waiting. So the
 * file is opened once more. That does not work with sockets. */
static void choose_way(void)
{
    struct stat st;

    if (fstat(STDERR_FILENO, &st) != 0 || S_ISREG(st.st_mode))
        return;
    log_way = S_ISSOCK(st.st_mode) ? LOG_SOCKET : LOG_ASKS;
    if (log_way == LOG_SOCKET)
        return;
    log_fd = open("/proc/self/fd/2", O_WRONLY | O_NONBLOCK | O_NOCTTY | O_CLOEXEC);
    if (log_fd >= 0)
        log_way = LOG_OPENED;
    else
        log_fd = STDERR_FILENO;
}

void log_never_wait(void)
{
    struct log_shared *shared = mmap(NULL, sizeof *shared, PROT_READ | PROT_WRITE,
                                     MAP_SHARED | MAP_ANONYMOUS, -1, 0);

    if (shared != MAP_FAILED) {
        shared->level = log_shared->level;
        log_shared = shared;
    }
    signal(SIGPIPE, SIG_IGN); /* the reader has gone */
    signal(SIGTTOU, SIG_IGN); /* "stty tostop", and the process is in the background */
    signal(SIGXFSZ, SIG_IGN); /* the file has reached the limit of "ulimit -f" */
    choose_way();
}

uint64_t log_dropped(void)
{
    return atomic_load(&log_shared->dropped);
}

static ssize_t write_now(const char *bytes, size_t len)
{
    struct pollfd room = {.fd = log_fd, .events = POLLOUT};

    if (log_way == LOG_SOCKET)
        return send(log_fd, bytes, len, MSG_DONTWAIT | MSG_NOSIGNAL);
    if (log_way == LOG_ASKS && poll(&room, 1, 0) <= 0)
        return -1;
    return write(log_fd, bytes, len);
}

/* line[0] is a newline, and the line itself begins behind it. */
static bool put_line(const char *line, size_t len)
{
    size_t skip = log_torn ? 0 : 1;
    ssize_t written = write_now(line + skip, len - skip);

    if (written == (ssize_t)(len - skip)) {
        log_torn = false;
        return true;
    }
    log_torn = log_torn || written > 0;
    return false;
}

/* ---- lines ---- */

/* Returns its length, with the newlines at both ends. */
__attribute__((format(printf, 3, 0))) static size_t make_line(char line[LOG_LINE_MAX + 1],
                                                              enum log_level level,
                                                              const char *format,
                                                              va_list args)
{
    char *start = line + 1;
    size_t prefix = (size_t)log_prefix(start, LOG_LINE_MAX, level);
    int text = vsnprintf(start + prefix, LOG_LINE_MAX - prefix, format, args);
    size_t len = prefix + (text > 0 ? (size_t)text : 0);

    if (len > LOG_LINE_MAX - 1) {
        len = LOG_LINE_MAX - 1;
        memcpy(start + len - 3, "...", 3);
    }
    for (size_t i = prefix; i < len; i++)
        if ((unsigned char)start[i] < 0x20 || start[i] == 0x7f)
            start[i] = '?';
    line[0] = start[len] = '\n';
    return len + 2;
}

__attribute__((format(printf, 2, 0))) static bool
write_line(enum log_level level, const char *format, va_list args)
{
    char line[LOG_LINE_MAX + 1];

    return put_line(line, make_line(line, level, format, args));
}

__attribute__((format(printf, 1, 2))) static bool warn_line(const char *format, ...)
{
    va_list args;
    bool written;

    va_start(args, format);
    written = write_line(LOG_LEVEL_WARN, format, args);
    va_end(args);
    return written;
}

/* Say how many lines are missing at this place. False if there is still no room. */
static bool tell_dropped(void)
{
    uint64_t untold = atomic_exchange(&log_shared->untold, 0);

    if (untold == 0 ||
        warn_line("%" PRIu64 " log lines were dropped: writing them would have blocked",
                  untold))
        return true;
    atomic_fetch_add(&log_shared->untold, untold);
    return false;
}

void log_write(enum log_level level, const char *format, ...)
{
    const int error = errno;
    va_list args;

    if ((int)level > atomic_load_explicit(&log_shared->level, memory_order_relaxed))
        return;
    va_start(args, format);
    if (!tell_dropped() || !write_line(level, format, args)) {
        atomic_fetch_add(&log_shared->dropped, 1);
        atomic_fetch_add(&log_shared->untold, 1);
    }
    va_end(args);
    errno = error;
}
