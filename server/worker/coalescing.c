#include "server/worker/coalescing.h"

unsigned coalescing_pause_us(struct coalescing *c, int events, size_t calls,
                             uint64_t elapsed_us)
{
    /* The credit grows while iterations average more than 1.5 events. */
    c->credit += 2 * events - 3;
    if (c->credit < 0)
        c->credit = 0;
    if (c->credit > COALESCING_MAX_CREDIT)
        c->credit = COALESCING_MAX_CREDIT;
    if (c->credit == 0 || calls < COALESCING_MIN_CALLS || elapsed_us >= COALESCING_US)
        return 0;
    return COALESCING_US - (unsigned)elapsed_us;
}
