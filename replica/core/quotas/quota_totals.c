#include "replica/core/quotas/quota_internal.h"

#include <string.h>

#include "common/base/minmax.h"
#include "replica/block/mutant.h"
#include "replica/core/internal.h"
#include "replica/core/limits/limit_index.h"

#define HOUR_MS        UINT64_C(3600000)
/* A window that ends later than its period allows, by more than this, was opened by a
 * clock that was far ahead. It does not count, or its key would be denied for years. */
#define CLOCK_AHEAD_MS (24 * HOUR_MS)
/* A legacy window counts towards every period that could have opened it, allowing for
 * rounding and this much clock skew. So a shortened for= does not inherit it. */
#define LEGACY_SKEW_MS (HOUR_MS / 12)
#define MINUTE_MS      UINT64_C(60000)

struct quota_index *quotas_index(const struct core *core)
{
    return limit_index_of(core_component_state(core, COMPONENT_LIMITS))->quotas;
}

bool quota_has_expired(uint64_t ends_ms, uint64_t wall_ms)
{
    return ends_ms != 0 && ends_ms <= wall_ms && !MUTANT(count_for_ever);
}

/* Returns the greatest length of a period, or 0 if it has no bound. */
static uint64_t length_ms(uint64_t period)
{
    static const uint64_t hours[CALENDAR_UNITS] = {1, 25, 7 * 24 + 1, 31 * 24 + 1};

    if (period >= QUOTA_DURATION)
        return period - QUOTA_DURATION;
    return period - QUOTA_CALENDAR < CALENDAR_UNITS
               ? hours[period - QUOTA_CALENDAR] * HOUR_MS
               : 0;
}

/* Returns how far two computations of one deadline may differ if they give these two
 * durations, which were rounded to days, hours, minutes or seconds. */
static uint64_t rounding_ms(uint64_t a_ms, uint64_t b_ms)
{
    static const uint64_t units_ms[] = {24 * HOUR_MS, HOUR_MS, MINUTE_MS};

    /* A day can have 25 hours. */
    for (size_t i = 0; i < sizeof units_ms / sizeof *units_ms; i++)
        if (a_ms % units_ms[i] == 0 && b_ms % units_ms[i] == 0)
            return units_ms[i] + (i == 0 ? HOUR_MS : 0);
    return 1000;
}

bool quota_window_applies(const struct quota_window *window, uint64_t period,
                          uint64_t wall_ms)
{
    const uint64_t length = length_ms(period);

    if (window == NULL || quota_has_expired(window->ends_ms, wall_ms) ||
        (window->period != period && window->period != QUOTA_LEGACY &&
         !MUTANT(quota_share_periods)))
        return false;
    if (length == 0 || MUTANT(quota_share_periods))
        return true;
    return window->ends_ms != 0 &&
           window->ends_ms <=
               wall_ms + length +
                   (window->period == QUOTA_LEGACY
                        ? LEGACY_SKEW_MS +
                              (period >= QUOTA_DURATION ? rounding_ms(length, 0) : 0)
                        : CLOCK_AHEAD_MS);
}

bool quota_window_is_live(const struct quota_window *window, uint64_t wall_ms)
{
    return window != NULL && quota_window_applies(window, window->period, wall_ms);
}

int64_t quota_clamp(uint64_t amount)
{
    const int64_t total = (int64_t)amount;

    return total > TOTAL_MAX ? TOTAL_MAX : total < -TOTAL_MAX ? -TOTAL_MAX : total;
}

/* Iterates over the windows that have not expired. `quota` may be NULL. */
#define FOR_OPEN_WINDOWS(w, quota, wall_ms)                                          \
    for (const struct quota_window *(w) = (quota) != NULL ? (quota)->windows : NULL; \
         (w) != NULL && !quota_has_expired((w)->ends_ms, wall_ms); (w) = (w)->next)

struct quota_total quota_total(const struct quota *quota, uint64_t period,
                               uint64_t wall_ms)
{
    struct quota_total total = {.exists = false};
    uint64_t amount = 0, top_rank = 0;

    FOR_OPEN_WINDOWS(w, quota, wall_ms)
    {
        if (!quota_window_applies(w, period, wall_ms))
            continue;
        amount += w->amount;
        total.exists = true;
        if (w->ends_ms != 0 && (total.ends_ms == 0 || w->ends_ms < total.ends_ms))
            total.ends_ms = w->ends_ms;
        if (w->max > 0 && w->top_rank >= top_rank) {
            total.max = w->max;
            top_rank = w->top_rank;
        }
    }
    total.amount = quota_clamp(amount);
    return total;
}

static uint64_t distance(uint64_t a, uint64_t b)
{
    return max_u64(a, b) - min_u64(a, b);
}

/* Returns true if the request's for=, computed at wall_ms, is the time left of the window. */
static bool is_countdown(const struct core *core, const struct quota *quota,
                         const struct quota_window *window,
                         const struct msg_request *request, uint64_t wall_ms)
{
    uint64_t length, rounding, step, phase, opened_ms;

    if (window->period < QUOTA_DURATION || MUTANT(quota_split_countdown))
        return false;
    /* Each first value of a countdown that runs beside a longer period looks like a fixed
     * period. Those values have the same maximum. */
    if (quota_is_fixed(quota, QUOTA_DURATION + request->for_ms) &&
        !(quota_is_fixed(quota, window->period) && request->max > 0 &&
          request->max == window->max))
        return false;
    length = length_ms(window->period);
    /* A shorter period of its own has a lower maximum, or it would limit nothing. */
    rounding = request->max > 0 && request->max < window->max
                   ? 1000
                   : rounding_ms(length, request->for_ms);
    /* The margin is for the delay between the dialplan and the node. */
    if (distance(wall_ms + request->for_ms, window->ends_ms) >
        rounding + 1000 + min_u64(length / 100, MINUTE_MS))
        return false;
    if (distance(request->for_ms, length) <= min_u64(length / 100, MINUTE_MS))
        return true;
    /* Periods as close as 2h and 1h also end together. But a countdown decreases only
     * when the local clock reaches a full hour or minute, or a half one if it rounds to nearest. */
    step = min_u64(rounding, HOUR_MS) / 2;
    phase = step - quotas_index(core)->calendar.ends_ms[CALENDAR_HOUR] % step;
    opened_ms = window->ends_ms - length;
    return request->for_ms < length && wall_ms >= opened_ms + QUOTA_SAME_CALL_MS &&
           (wall_ms + phase) / step != (opened_ms - QUOTA_SAME_CALL_MS + phase) / step;
}

struct quota_record *quota_find_count(const struct quota *quota, const struct id *id,
                                      uint64_t period)
{
    const struct id derived = quota_derive_id(id, period);
    struct quota_record *record = quota_find_record(quota, id);

    return record != NULL &&
                   (record->value.type == period || record->value.type == QUOTA_LEGACY)
               ? record
               : quota_find_record(quota, &derived);
}

uint64_t quota_resolve_duration(const struct core *core, const struct quota *quota,
                                const struct msg_request *request)
{
    const uint64_t period = QUOTA_DURATION + request->for_ms, wall_ms = core_wall(core);
    const struct quota_window *fullest = NULL;

    FOR_OPEN_WINDOWS(w, quota, wall_ms)
    {
        const struct quota_record *original;

        if (w->period == period && quota_window_is_live(w, wall_ms))
            return period;
        /* A retry may repeat the original for=. */
        original = quota_find_count(quota, &request->id, w->period);
        if (original != NULL &&
            is_countdown(core, quota, w, request, original->value.since_s * 1000))
            return w->period;
        /* Nodes that count at the same moment may each open a window. */
        if (is_countdown(core, quota, w, request, wall_ms) &&
            (fullest == NULL || (int64_t)w->amount > (int64_t)fullest->amount ||
             (w->amount == fullest->amount && w->period > fullest->period)))
            fullest = w;
    }
    return fullest != NULL && quota_find_count(quota, &request->id, period) == NULL
               ? fullest->period
               : period;
}

struct quota_periods quota_periods(const struct quota *quota, uint64_t wall_ms)
{
    struct quota_periods periods = {.latest = QUOTA_LEGACY};
    uint64_t top_rank = 0;

    FOR_OPEN_WINDOWS(w, quota, wall_ms)
    {
        if (w->period == QUOTA_LEGACY || !quota_window_is_live(w, wall_ms))
            continue;
        periods.several |= periods.latest != QUOTA_LEGACY && periods.latest != w->period;
        if (w->top_rank >= top_rank) {
            periods.latest = w->period;
            top_rank = w->top_rank;
        }
    }
    return periods;
}

bool quota_is_live(const struct quota *quota, uint64_t wall_ms)
{
    return quota_stale_s(quota, wall_ms) != 0;
}

uint64_t quota_stale_s(const struct quota *quota, uint64_t wall_ms)
{
    uint64_t stale_s = 0;

    FOR_OPEN_WINDOWS(w, quota, wall_ms)
    if (quota_window_is_live(w, wall_ms))
        stale_s = max_u64(stale_s, w->stale_s != 0 ? w->stale_s : UINT64_MAX);
    return stale_s;
}

bool quota_shadows_counter(const struct core *core, const struct quota *quota)
{
    return quota != NULL && quota->shadow != NULL &&
           quota->shadow->rank >= quota->reset_rank &&
           quota->shadow->value.amount == counters_admitted_total(core_counters(core),
                                                                  quota->prefix,
                                                                  strlen(quota->prefix));
}
