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

/* Calls of a time in which nobody looked belong to no minute. */
static void skip_to(struct rates *r, uint64_t minute)
{
    uint64_t from = r->minute + 1;

    if (minute - r->minute > RATES_MINUTES)
        from = minute - RATES_MINUTES + 1;
    for (uint64_t m = from; m < minute; m++)
        r->calls[m % RATES_MINUTES] = RATES_UNKNOWN;
}

void rates_note(struct rates *r, uint64_t now_ms, uint64_t taken)
{
    uint64_t minute = now_ms / 60000 + RATES_MINUTES;
    uint32_t *calls = &r->calls[minute % RATES_MINUTES];
    uint64_t more = taken - r->taken;

    if (r->minute != minute)
        *calls = 0;
    if (r->minute == 0 || minute - r->minute > 1) {
        skip_to(r, minute);
        more = 0;
    }
    more += *calls;
    *calls = more < RATES_UNKNOWN ? (uint32_t)more : RATES_UNKNOWN - 1;
    r->minute = minute;
    r->taken = taken;
}

uint32_t rates_ago(const struct rates *r, unsigned ago)
{
    if (r->minute == 0 || ago >= RATES_MINUTES)
        return RATES_UNKNOWN;
    return r->calls[(r->minute - ago) % RATES_MINUTES];
}
