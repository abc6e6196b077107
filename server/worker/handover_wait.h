/* server/worker/handover_wait.h: how long an old worker waits between the end of one master and the first answer under the next one. No I/O and
 * no clock: times are milliseconds of any clock that only grows.
 * While it waits, answer-time does not run, so a restart fails no count. The wait has HANDOVER_WAIT_MS. The time in which a state
 * process recovers is not taken from that, because a large log takes longer. If the wait runs out, counts fail, and
 * calls have drain-time to end: otherwise a start that fails would leave the worker for hours. */
#ifndef SERVER_WORKER_HANDOVER_WAIT_H
#define SERVER_WORKER_HANDOVER_WAIT_H
#include <stdbool.h>
#include <stdint.h>

#include "server/worker/handover_msg.h"

enum { HANDOVER_WAIT_MS = 60000 };

/* Zero it, and set the first two members. */
struct handover_wait {
    unsigned answer_ms, drain_ms;
    bool open;         /* no master has said since that its state process serves */
    bool paused;       /* a state process recovers since since_ms */
    uint64_t since_ms; /* when the gap was last paused or closed */
    uint64_t over_ms;  /* when the wait runs out, unless it is paused */
};

/* The master has ended. A gap that is open goes on: masters that fail again and again do not prolong it. */
void handover_wait_lose_master(struct handover_wait *handover_wait, uint64_t now_ms);
/* A master says how its state process is. If that serves, the gap closes, even after the wait has run out. */
void handover_wait_hear(struct handover_wait *handover_wait,
                        enum handover_msg_state state, uint64_t now_ms);

/* No question is to be given up before this time: see asks_hold(). */
uint64_t handover_wait_holds_until_ms(const struct handover_wait *handover_wait);
/* When the worker is to end its calls; UINT64_MAX: never. */
uint64_t handover_wait_cut_ms(const struct handover_wait *handover_wait);

#endif
