#include "server/process/timezone.h"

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

enum { WAIT_MS = 20 };

/* Questions are numbered. An answer is good for all questions up to its number. */
struct zone {
    int fd; /* an eventfd: a question is there */
    _Atomic uint32_t asked, answered;
    _Atomic int32_t east_s; /* local time minus UTC, in seconds */
};

struct zone *zone_new(void)
{
    struct zone *zone = mmap(NULL, sizeof *zone, PROT_READ | PROT_WRITE,
                             MAP_SHARED | MAP_ANONYMOUS, -1, 0);

    if (zone == MAP_FAILED) {
        err_errno("map", "memory for the time zone");
        return NULL;
    }
    zone->fd = eventfd(0, EFD_NONBLOCK | EFD_CLOEXEC);
    if (zone->fd < 0) {
        err_errno("make", "an eventfd");
        munmap(zone, sizeof *zone);
        return NULL;
    }
    return zone;
}

int zone_fd(const struct zone *zone)
{
    return zone->fd;
}

static int64_t now_s(void)
{
    return (int64_t)(clock_wall_ms() / 1000);
}

/* Local time minus UTC at that moment, in seconds, as this process knows it. */
static int32_t east_at(int64_t unix_s)
{
    const time_t moment = (time_t)unix_s;
    struct tm local;

    return localtime_r(&moment, &local) != NULL ? (int32_t)local.tm_gmtoff : 0;
}

struct zone_offset zone_look(void)
{
    const int64_t now = now_s();

    tzset(); /* The C library looks at /etc/localtime again only here, and only if TZ is not set. */
    return (struct zone_offset){now, east_at(now)};
}

void zone_answer(struct zone *zone)
{
    uint64_t questions;
    uint32_t number;

    if (read(zone->fd, &questions, sizeof questions) != sizeof questions)
        return;
    number = atomic_load(&zone->asked);
    atomic_store(&zone->east_s, zone_look().east_s);
    atomic_store(&zone->answered, number);
    syscall(SYS_futex, &zone->answered, FUTEX_WAKE, INT32_MAX, NULL, NULL, 0);
}

static bool is_answered(const struct zone *zone, uint32_t number)
{
    return (int32_t)(atomic_load(&zone->answered) - number) >= 0;
}

/* False if no answer came in time. */
static bool wait_for(struct zone *zone, uint32_t number)
{
    const uint64_t end = clock_mono_ms() + WAIT_MS;

    while (!is_answered(zone, number)) {
        uint32_t seen = atomic_load(&zone->answered);
        uint64_t now = clock_mono_ms();
        struct timespec left;

        if (now >= end)
            return false;
        left = (struct timespec){.tv_nsec = (long)(end - now) * 1000000};
        if (!is_answered(zone, number))
            syscall(SYS_futex, &zone->answered, FUTEX_WAIT, seen, &left, NULL, 0);
    }
    return true;
}

/* A time zone that is written out needs no file. In TZ, what lies east of Greenwich is negative. */
static void use(int32_t east_s)
{
    unsigned off = (unsigned)(east_s < 0 ? -east_s : east_s);
    char text[48];

    snprintf(text, sizeof text, "<local>%c%02u:%02u:%02u", east_s < 0 ? '+' : '-',
             off / 3600, off / 60 % 60, off % 60);
    if (setenv("TZ", text, 1) == 0)
        tzset();
}

void zone_use(const struct zone_offset *offset)
{
    if (east_at(offset->unix_s) != offset->east_s)
        use(offset->east_s);
}

void zone_follow(struct zone *zone)
{
    static uint32_t unanswered; /* the question that was waited for in vain; 0: none */
    const uint64_t one = 1;
    bool waits = unanswered == 0 || is_answered(zone, unanswered);
    uint32_t number = waits ? atomic_fetch_add(&zone->asked, 1) + 1 : unanswered;

    if (write(zone->fd, &one, sizeof one) != sizeof one || !waits)
        return;
    unanswered = wait_for(zone, number) ? 0 : number;
    if (unanswered == 0)
        zone_use(&(struct zone_offset){now_s(), atomic_load(&zone->east_s)});
}
