#include "server/web/call_rates.h"

#include <stddef.h>

#include "common/base/clock.h"
#include "common/ipc/shmem.h"

struct call_rates *call_rates_map(void)
{
    struct call_rates *rates = shmem_map(sizeof *rates);

    if (rates == NULL)
        return NULL;
    call_rates_sample(rates, clock_mono_ms(), 0);
    return rates;
}

/* Marks the minutes between the last sample and `minute` as unknown. Calls during that
 * gap cannot be attributed to any minute. */
static void mark_unknown_until(struct call_rates *rates, uint64_t minute)
{
    uint64_t from = rates->minute + 1;

    if (minute - rates->minute > CALL_RATES_MINUTES)
        from = minute - CALL_RATES_MINUTES + 1;
    for (uint64_t m = from; m < minute; m++)
        rates->calls[m % CALL_RATES_MINUTES] = CALL_RATES_UNKNOWN;
}

void call_rates_sample(struct call_rates *rates, uint64_t now_ms, uint64_t total_calls)
{
    uint64_t minute = now_ms / 60000 + CALL_RATES_MINUTES;
    uint32_t *calls = &rates->calls[minute % CALL_RATES_MINUTES];
    uint64_t count = total_calls - rates->total_calls;

    if (rates->minute != minute)
        *calls = 0;
    if (rates->minute == 0 || minute - rates->minute > 1) {
        mark_unknown_until(rates, minute);
        count = 0;
    }
    count += *calls;
    *calls = count < CALL_RATES_UNKNOWN ? (uint32_t)count : CALL_RATES_UNKNOWN - 1;
    rates->minute = minute;
    rates->total_calls = total_calls;
}

uint32_t call_rates_get(const struct call_rates *rates, unsigned ago)
{
    if (rates->minute == 0 || ago >= CALL_RATES_MINUTES)
        return CALL_RATES_UNKNOWN;
    return rates->calls[(rates->minute - ago) % CALL_RATES_MINUTES];
}
