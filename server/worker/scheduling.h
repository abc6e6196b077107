/* server/worker/scheduling.h: Runs a busy worker under SCHED_BATCH, and a quiet one under SCHED_OTHER.
 *
 * Under SCHED_BATCH a wakeup does not preempt, so senders finish their writes, and each poll returns
 * more events. That saves CPU time under load. But on a saturated machine each wakeup then waits for
 * the running task's time slice, which would delay a single call by milliseconds.
 * Source: sched(7). */
#ifndef SERVER_WORKER_SCHEDULING_H
#define SERVER_WORKER_SCHEDULING_H
#include <stdbool.h>
#include <stdint.h>

struct scheduling {
    bool is_enabled; /* false if an administrator has chosen another policy */
    bool is_batch;
    unsigned events;    /* a moving average of the events per poll, in fixed point */
    uint64_t polled_ms; /* when the last poll returned */
};

/* Call it before the sandbox is entered. */
struct scheduling scheduling_init(void);
/* Records that a poll has returned `events` events, and switches the thread's policy if necessary. */
void scheduling_on_poll(struct scheduling *s, unsigned events, uint64_t now_ms);

#endif
