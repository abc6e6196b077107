#include "server/worker/handover_wait.h"

static void resume(struct gap *gap, uint64_t now_ms)
{
    if (gap->paused)
        gap->over_ms += now_ms - gap->since_ms;
    gap->paused = false;
}

void gap_lose_master(struct gap *gap, uint64_t now_ms)
{
    resume(gap, now_ms);
    if (!gap->open)
        gap->over_ms = now_ms + GAP_MS;
    gap->open = true;
}

void gap_hear(struct gap *gap, enum tether_state state, uint64_t now_ms)
{
    if (!gap->open)
        return;
    resume(gap, now_ms);
    gap->open = state != TETHER_SERVES;
    gap->paused = state == TETHER_RECOVERS;
    gap->since_ms = now_ms;
}

uint64_t gap_holds_until_ms(const struct gap *gap)
{
    if (!gap->open)
        return gap->since_ms + gap->answer_ms;
    return gap->paused ? UINT64_MAX : gap->over_ms;
}

uint64_t gap_cut_ms(const struct gap *gap)
{
    return gap->open && !gap->paused ? gap->over_ms + gap->drain_ms : UINT64_MAX;
}
