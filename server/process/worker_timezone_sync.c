#include "server/process/worker_timezone_sync.h"

#include <linux/futex.h>
#include <stdatomic.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/eventfd.h>
#include <sys/mman.h>
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>

#include "common/base/clock.h"
#include "common/base/err.h"
#include "common/base/log.h"
#include "common/ipc/shmem.h"

enum { WAIT_MS = 20 };

/* Shared memory through which workers request the UTC offset from the master. Requests
 * have sequence numbers, and a response satisfies every request up to its number. */
struct timezone_shm {
    int fd; /* eventfd that signals a pending request */
    _Atomic uint32_t request_seq, response_seq;
    _Atomic int32_t utc_offset_s; /* local time minus UTC, in seconds */
};

struct timezone_shm *timezone_new(void)
{
    struct timezone_shm *zone = shmem_map(sizeof *zone);

    if (zone == NULL) {
        err_errno("map", "memory for the time zone");
        return NULL;
    }
    zone->fd = eventfd(0, EFD_NONBLOCK | EFD_CLOEXEC);
    if (zone->fd < 0) {
        err_errno("create", "an eventfd");
        munmap(zone, sizeof *zone);
        return NULL;
    }
    return zone;
}

int timezone_fd(const struct timezone_shm *zone)
{
    return zone->fd;
}

static int64_t now_s(void)
{
    return (int64_t)(clock_wall_ms() / 1000);
}

/* Returns local time minus UTC at unix_s, in seconds, in this process's time zone. */
static int32_t utc_offset_at(int64_t unix_s)
{
    const time_t moment = (time_t)unix_s;
    struct tm local;

    return localtime_r(&moment, &local) != NULL ? (int32_t)local.tm_gmtoff : 0;
}

struct timezone_offset timezone_read_offset(void)
{
    const int64_t now = now_s();

    /* The C library rereads /etc/localtime only in tzset(), and only if TZ is unset. */
    tzset();
    return (struct timezone_offset){now, utc_offset_at(now)};
}

void timezone_respond(struct timezone_shm *zone)
{
    uint64_t requests;
    uint32_t seq;

    if (read(zone->fd, &requests, sizeof requests) != sizeof requests)
        return;
    seq = atomic_load(&zone->request_seq);
    atomic_store(&zone->utc_offset_s, timezone_read_offset().utc_offset_s);
    atomic_store(&zone->response_seq, seq);
    syscall(SYS_futex, &zone->response_seq, FUTEX_WAKE, INT32_MAX, NULL, NULL, 0);
}

static bool has_response(const struct timezone_shm *zone, uint32_t seq)
{
    return (int32_t)(atomic_load(&zone->response_seq) - seq) >= 0;
}

/* Returns false if the master does not respond within WAIT_MS. */
static bool wait_for_response(struct timezone_shm *zone, uint32_t seq)
{
    const uint64_t end = clock_mono_ms() + WAIT_MS;

    while (!has_response(zone, seq)) {
        uint32_t seen = atomic_load(&zone->response_seq);
        uint64_t now = clock_mono_ms();
        struct timespec left;

        if (now >= end)
            return false;
        left = (struct timespec){.tv_nsec = (long)(end - now) * 1000000};
        if (!has_response(zone, seq))
            syscall(SYS_futex, &zone->response_seq, FUTEX_WAIT, seen, &left, NULL, 0);
    }
    return true;
}

/* Sets TZ to a fixed offset, which needs no zoneinfo file. TZ inverts the sign: east of
 * Greenwich is negative. */
static void set_fixed_offset(int32_t utc_offset_s)
{
    unsigned off = (unsigned)(utc_offset_s < 0 ? -utc_offset_s : utc_offset_s);
    char text[48];

    snprintf(text, sizeof text, "<local>%c%02u:%02u:%02u", utc_offset_s < 0 ? '+' : '-',
             off / 3600, off / 60 % 60, off % 60);
    if (setenv("TZ", text, 1) == 0)
        tzset();
}

void timezone_apply_offset(const struct timezone_offset *offset)
{
    if (utc_offset_at(offset->unix_s) != offset->utc_offset_s)
        set_fixed_offset(offset->utc_offset_s);
}

void timezone_refresh(struct timezone_shm *zone)
{
    static uint32_t timed_out; /* number of the request that timed out; 0 if none */
    const uint64_t one = 1;
    bool may_wait = timed_out == 0 || has_response(zone, timed_out);
    uint32_t seq = may_wait ? atomic_fetch_add(&zone->request_seq, 1) + 1 : timed_out;

    if (write(zone->fd, &one, sizeof one) != sizeof one || !may_wait)
        return;
    timed_out = wait_for_response(zone, seq) ? 0 : seq;
    if (timed_out == 0)
        timezone_apply_offset(
            &(struct timezone_offset){now_s(), atomic_load(&zone->utc_offset_s)});
}
