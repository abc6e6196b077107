/* server/worker/coalescing.h: Decides when a busy worker pauses so that events accumulate,
 * as a network card coalesces interrupts. No I/O and no clock.
 *
 * A worker that blocks in epoll_wait() is woken by each packet, often on the sender's CPU,
 * where it preempts the sender for a single event. A worker that sleeps on a timer wakes
 * once for many events. It only does so while events keep arriving together, so the
 * commands of a lone active call are not delayed, however many other calls are open. */
#ifndef SERVER_WORKER_COALESCING_H
#define SERVER_WORKER_COALESCING_H
#include <stddef.h>
#include <stdint.h>

enum {
    /* Minimum length of a busy worker's loop iteration, in microseconds. */
    COALESCING_US = 200,
    /* Pauses lower the rate of 16 concurrent calls, because the callers go idle too. */
    COALESCING_MIN_CALLS = 17,
    /* Pauses end after at most this many iterations that have a single event each. */
    COALESCING_MAX_CREDIT = 64,
};

/* Initially zero. */
struct coalescing {
    int credit;
};

/* Records an iteration that handled `events` in `elapsed_us` and left `calls` open. Returns
 * how long to pause before the next one, in microseconds. */
unsigned coalescing_pause_us(struct coalescing *c, int events, size_t calls,
                             uint64_t elapsed_us);

#endif
