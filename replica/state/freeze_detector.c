#include "replica/state/freeze_detector.h"

#include <signal.h>
#include <time.h>

/* Even an idle event loop turns every two seconds. */
enum { STALL_MIN_MS = 30 * 1000 };

static int64_t read_ms(clockid_t clock)
{
    struct timespec now;

    clock_gettime(clock, &now);
    return (int64_t)now.tv_sec * 1000 + now.tv_nsec / 1000000;
}

/* Returns the hardware's time, which nothing adjusts, plus the time spent in suspend. */
static int64_t elapsed_ms(void)
{
    return read_ms(CLOCK_MONOTONIC_RAW) + read_ms(CLOCK_BOOTTIME) -
           read_ms(CLOCK_MONOTONIC);
}

static sigset_t continue_signal(void)
{
    sigset_t set;

    sigemptyset(&set);
    sigaddset(&set, SIGCONT);
    return set;
}

/* A blocked SIGCONT still continues a stopped process, and then stays pending. */
void freeze_detector_init(struct freeze_detector *d)
{
    const sigset_t set = continue_signal();

    sigprocmask(SIG_BLOCK, &set, NULL);
    d->checked_ms = elapsed_ms();
}

bool freeze_detector_check(struct freeze_detector *d)
{
    const sigset_t set = continue_signal();
    const int64_t before_ms = d->checked_ms;

    d->checked_ms = elapsed_ms();
    return sigtimedwait(&set, NULL, &(struct timespec){0}) == SIGCONT ||
           d->checked_ms - before_ms >= STALL_MIN_MS;
}
