#include "server/worker/handover_wait.h"

static void resume(struct handover_wait *w, uint64_t now_ms)
{
    if (w->paused)
        w->over_ms += now_ms - w->since_ms;
    w->paused = false;
}

void handover_wait_lose_master(struct handover_wait *w, uint64_t now_ms)
{
    resume(w, now_ms);
    if (!w->open)
        w->over_ms = now_ms + HANDOVER_WAIT_MS;
    w->open = true;
}

void handover_wait_hear(struct handover_wait *w, enum handover_msg_state state,
                        uint64_t now_ms)
{
    if (!w->open)
        return;
    resume(w, now_ms);
    w->open = state != HANDOVER_MSG_SERVES;
    w->paused = state == HANDOVER_MSG_RECOVERS;
    w->since_ms = now_ms;
}

uint64_t handover_wait_holds_until_ms(const struct handover_wait *w)
{
    if (!w->open)
        return w->since_ms + w->answer_ms;
    return w->paused ? UINT64_MAX : w->over_ms;
}

uint64_t handover_wait_cut_ms(const struct handover_wait *w)
{
    return w->open && !w->paused ? w->over_ms + w->drain_ms : UINT64_MAX;
}
