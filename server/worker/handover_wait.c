#include "server/worker/handover_wait.h"

static void resume(struct handover_wait *handover_wait, uint64_t now_ms)
{
    if (handover_wait->paused)
        handover_wait->over_ms += now_ms - handover_wait->since_ms;
    handover_wait->paused = false;
}

void handover_wait_lose_master(struct handover_wait *handover_wait, uint64_t now_ms)
{
    resume(handover_wait, now_ms);
    if (!handover_wait->open)
        handover_wait->over_ms = now_ms + HANDOVER_WAIT_MS;
    handover_wait->open = true;
}

void handover_wait_hear(struct handover_wait *handover_wait,
                        enum handover_msg_state state, uint64_t now_ms)
{
    if (!handover_wait->open)
        return;
    resume(handover_wait, now_ms);
    handover_wait->open = state != HANDOVER_MSG_SERVES;
    handover_wait->paused = state == HANDOVER_MSG_RECOVERS;
    handover_wait->since_ms = now_ms;
}

uint64_t handover_wait_holds_until_ms(const struct handover_wait *handover_wait)
{
    if (!handover_wait->open)
        return handover_wait->since_ms + handover_wait->answer_ms;
    return handover_wait->paused ? UINT64_MAX : handover_wait->over_ms;
}

uint64_t handover_wait_cut_ms(const struct handover_wait *handover_wait)
{
    return handover_wait->open && !handover_wait->paused
               ? handover_wait->over_ms + handover_wait->drain_ms
               : UINT64_MAX;
}
