#include "server/worker/scheduling.h"

#include <sched.h>

enum {
    ONE = 256,   /* one event in the fixed-point average */
    WEIGHT = 32, /* about this many polls make up the average */
    /* A single call causes one event at a time. The gap between these two avoids frequent switches. */
    BUSY = 3 * ONE,
    QUIET = 3 * ONE / 2,
    PAUSE_MS = 50, /* After such a pause between polls, the average starts again. */
};

struct scheduling scheduling_init(void)
{
    return (struct scheduling){.is_enabled = sched_getscheduler(0) == SCHED_OTHER};
}

void scheduling_on_poll(struct scheduling *s, unsigned events, uint64_t now_ms)
{
    bool is_busy;

    if (now_ms - s->polled_ms >= PAUSE_MS)
        s->events = 0;
    s->polled_ms = now_ms;
    s->events = (s->events * (WEIGHT - 1) + events * ONE) / WEIGHT;
    is_busy = s->events >= (s->is_batch ? QUIET : BUSY);
    if (!s->is_enabled || is_busy == s->is_batch)
        return;
    s->is_batch = is_busy;
    (void)sched_setscheduler(0, is_busy ? SCHED_BATCH : SCHED_OTHER,
                             &(struct sched_param){0});
}
