#include "server/worker/master_handover_wait.h"

static void resume(struct handover_wait *w, uint64_t now_ms)
{
    if (w->paused)
        w->deadline_ms += now_ms - w->since_ms;
    w->paused = false;
}

void handover_wait_on_master_exit(struct handover_wait *w, uint64_t now_ms)
{
    resume(w, now_ms);
    if (!w->waiting)
        w->deadline_ms = now_ms + HANDOVER_WAIT_MS;
    w->waiting = true;
}

void handover_wait_on_heartbeat(struct handover_wait *w, enum handover_msg_state state,
                                uint64_t now_ms)
{
    if (!w->waiting)
        return;
    resume(w, now_ms);
    w->waiting = state != HANDOVER_MSG_SERVING;
    w->paused = state == HANDOVER_MSG_RECOVERING;
    w->since_ms = now_ms;
}

uint64_t handover_wait_hold_until_ms(const struct handover_wait *w)
{
    if (!w->waiting)
        return w->since_ms + w->answer_ms;
    return w->paused ? UINT64_MAX : w->deadline_ms;
}

uint64_t handover_wait_drop_calls_ms(const struct handover_wait *w)
{
    return w->waiting && !w->paused ? w->deadline_ms + w->drain_ms : UINT64_MAX;
}
