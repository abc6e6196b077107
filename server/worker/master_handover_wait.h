/* server/worker/master_handover_wait.h: Timeouts for an old worker during a restart, from its
 * master's exit until the next master's state process is serving. No I/O and no clock:
 * times are milliseconds on any monotonic clock.
 * While the worker waits, answer-time is suspended, so a restart does not fail any count.
 * The wait lasts at most HANDOVER_WAIT_MS, not counting time that a state process spends
 * in recovery, which is long for a large log. If it expires, counts fail and calls get
 * drain-time to finish; otherwise a failed start could leave the worker running for
 * hours. */
#ifndef SERVER_WORKER_MASTER_HANDOVER_WAIT_H
#define SERVER_WORKER_MASTER_HANDOVER_WAIT_H
#include <stdbool.h>
#include <stdint.h>

#include "server/worker/master_handover_msg.h"

enum { HANDOVER_WAIT_MS = 60000 };

/* Initialise with answer_ms and drain_ms set, and all other members zero. */
struct handover_wait {
    unsigned answer_ms, drain_ms;
    /* the master has exited, and no new one has reported a serving state process */
    bool waiting;
    /* the wait's timeout is paused, because the new state process has been recovering its
     * log since since_ms */
    bool paused;
    uint64_t since_ms;    /* when the wait was last paused, or when it ended */
    uint64_t deadline_ms; /* when the wait expires; extended by any time spent paused */
};

/* Starts the wait. A wait in progress keeps its deadline, so masters that fail repeatedly
 * cannot extend it. */
void handover_wait_on_master_exit(struct handover_wait *w, uint64_t now_ms);
/* Applies the status from a master's heartbeat. A serving state process ends the wait,
 * even after it has expired. */
void handover_wait_on_heartbeat(struct handover_wait *w, enum handover_msg_state state,
                                uint64_t now_ms);

/* Returns the time before which no request to the state process may time out; see
 * asks_hold(). */
uint64_t handover_wait_hold_until_ms(const struct handover_wait *w);
/* Returns when the worker must drop its remaining calls, or UINT64_MAX for never. */
uint64_t handover_wait_drop_calls_ms(const struct handover_wait *w);

#endif
