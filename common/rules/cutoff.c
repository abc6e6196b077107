#include "common/rules/cutoff.h"

#include "common/base/minmax.h"

enum {
    /* A request this close before a regular one replaces it. */
    EARLY_MS = 1000,
    /* A call that is billed by the second asks again after this fraction of its remaining
     * time, but not more often than SHORTEST_INTERVAL_MS. */
    REMAINING_DIVISOR = 4,
    SHORTEST_INTERVAL_MS = 2000,
};

static uint32_t unit_ms(struct cutoff_call call)
{
    return call.unit_s * UINT32_C(1000);
}

int64_t cutoff_started_units(struct cutoff_call call)
{
    return call.elapsed_ms / unit_ms(call) + 1;
}

static uint32_t until_next_unit_ms(struct cutoff_call call)
{
    return unit_ms(call) - call.elapsed_ms % unit_ms(call);
}

void cutoff_add_other(struct cutoff_others *others, struct cutoff_call own,
                      struct cutoff_call other, bool other_wins_tie)
{
    const uint32_t own_ms = until_next_unit_ms(own), other_ms = until_next_unit_ms(other);

    others->calls++;
    others->ahead += other_ms < own_ms || (other_ms == own_ms && other_wins_tie);
    others->units += cutoff_started_units(other);
}

struct cutoff cutoff_unlimited(uint32_t elapsed_ms)
{
    const uint32_t intervals =
        (elapsed_ms + CUTOFF_LEAD_MS + EARLY_MS) / CUTOFF_INTERVAL_MS + 1;

    return (struct cutoff){.allowed_ms = CUTOFF_NEVER_MS,
                           .next_ms = intervals * CUTOFF_INTERVAL_MS - CUTOFF_LEAD_MS};
}

void cutoff_apply_duration(struct cutoff *cutoff, uint64_t duration_ms)
{
    cutoff->allowed_ms = (uint32_t)min_u64(cutoff->allowed_ms, duration_ms);
}

/* Returns the units that the call may use, including those that it has started. */
static uint64_t share_of(struct cutoff_call call, int64_t max, int64_t total,
                         const struct cutoff_others *others)
{
    const uint64_t own = (uint64_t)cutoff_started_units(call);
    const uint64_t uncounted = max > total ? (uint64_t)max - (uint64_t)total : 0;
    const uint64_t unclaimed =
        uncounted - min_u64(uncounted, own + (uint64_t)others->units);
    const uint64_t calls = (uint64_t)others->calls + 1;

    return own + unclaimed / calls + (others->ahead < unclaimed % calls);
}

/* A regular request precedes the end of every minute. A share of seconds can end at any time, and
 * shrinks as other calls start, so it is checked more often as its end approaches. */
static void ask_before(struct cutoff *cutoff, uint64_t elapsed_ms, uint64_t end_ms)
{
    uint64_t wait_ms;

    if (end_ms < elapsed_ms + CUTOFF_LEAD_MS + CUTOFF_MARGIN_MS)
        return;
    wait_ms = max_u64((end_ms - elapsed_ms) / REMAINING_DIVISOR, SHORTEST_INTERVAL_MS);
    cutoff->next_ms = (uint32_t)min_u64(
        cutoff->next_ms, min_u64(elapsed_ms + wait_ms, end_ms - CUTOFF_LEAD_MS));
}

void cutoff_apply_cap(struct cutoff *cutoff, struct cutoff_call call, int64_t max,
                      int64_t total, const struct cutoff_others *others)
{
    const uint64_t share_ms =
        min_u64(share_of(call, max, total, others), CUTOFF_NEVER_MS) * unit_ms(call);

    cutoff_apply_duration(cutoff, share_ms);
    if (unit_ms(call) % CUTOFF_INTERVAL_MS != 0)
        ask_before(cutoff, call.elapsed_ms, share_ms);
}

uint32_t cutoff_deadline_ms(const struct cutoff *cutoff)
{
    return cutoff->allowed_ms > CUTOFF_MARGIN_MS ? cutoff->allowed_ms - CUTOFF_MARGIN_MS
                                                 : 0;
}
