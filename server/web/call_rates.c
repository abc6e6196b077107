#include "server/web/call_rates.h"

#include <stddef.h>
#include <sys/mman.h>

#include "common/base/clock.h"

struct rates *rates_map(void)
{
    struct rates *rates = mmap(NULL, sizeof *rates, PROT_READ | PROT_WRITE,
                               MAP_SHARED | MAP_ANONYMOUS, -1, 0);

    if (rates == MAP_FAILED)
        return NULL;
    rates_note(rates, clock_mono_ms(), 0);
    return rates;
}

/* Marks the minutes between the last sample and `minute` as unknown. Calls during that
 * gap cannot be attributed to any minute. */
static void mark_unknown_until(struct rates *rates, uint64_t minute)
{
    uint64_t from = rates->minute + 1;

    if (minute - rates->minute > RATES_MINUTES)
        from = minute - RATES_MINUTES + 1;
    for (uint64_t m = from; m < minute; m++)
        rates->calls[m % RATES_MINUTES] = RATES_UNKNOWN;
}

void rates_note(struct rates *rates, uint64_t now_ms, uint64_t total_calls)
{
    uint64_t minute = now_ms / 60000 + RATES_MINUTES;
    uint32_t *calls = &rates->calls[minute % RATES_MINUTES];
    uint64_t count = total_calls - rates->taken;

    if (rates->minute != minute)
        *calls = 0;
    if (rates->minute == 0 || minute - rates->minute > 1) {
        mark_unknown_until(rates, minute);
        count = 0;
    }
    count += *calls;
    *calls = count < RATES_UNKNOWN ? (uint32_t)count : RATES_UNKNOWN - 1;
    rates->minute = minute;
    rates->taken = total_calls;
}

uint32_t rates_ago(const struct rates *rates, unsigned ago)
{
    if (rates->minute == 0 || ago >= RATES_MINUTES)
        return RATES_UNKNOWN;
    return rates->calls[(rates->minute - ago) % RATES_MINUTES];
}
