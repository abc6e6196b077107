/* tests/unit/server/web/test_call_rates.c: Tests the history of calls per minute that the
 * web overview page shows. */
#include <criterion/criterion.h>

#include "common/base/clock.h"
#include "server/web/call_rates.h"

#define MINUTE UINT64_C(60000)

/* A history with no samples. It is fresh in every test, because each test runs in its own
 * process. */
static struct call_rates unsampled;

Test(call_rates, calls_between_startup_and_the_first_sample_are_counted)
{
    struct call_rates *rates = call_rates_map();

    cr_assert_not_null(rates);
    cr_expect_eq(call_rates_get(rates, 0), 0);
    call_rates_sample(rates, clock_mono_ms(), 5);
    cr_expect_eq(call_rates_get(rates, 0), 5);
}

Test(call_rates, calls_belong_to_the_minute_in_which_they_are_sampled)
{
    struct call_rates *rates = &unsampled;

    cr_expect_eq(call_rates_get(rates, 0), CALL_RATES_UNKNOWN);
    call_rates_sample(rates, 0, 5);
    cr_expect_eq(call_rates_get(rates, 0), 0,
                 "what came before the first look is of no minute");
    call_rates_sample(rates, 30000, 7);
    call_rates_sample(rates, MINUTE - 1, 8);
    cr_expect_eq(call_rates_get(rates, 0), 3);
    call_rates_sample(rates, MINUTE, 12);
    cr_expect_eq(call_rates_get(rates, 0), 4);
    cr_expect_eq(call_rates_get(rates, 1), 3);
    cr_expect_eq(call_rates_get(rates, 2), CALL_RATES_UNKNOWN);
}

Test(call_rates, minutes_without_a_sample_are_unknown)
{
    struct call_rates *rates = &unsampled;

    call_rates_sample(rates, 0, 0);
    call_rates_sample(rates, 1, 9);
    call_rates_sample(rates, 3 * MINUTE, 900);
    cr_expect_eq(call_rates_get(rates, 0), 0);
    cr_expect_eq(call_rates_get(rates, 1), CALL_RATES_UNKNOWN);
    cr_expect_eq(call_rates_get(rates, 2), CALL_RATES_UNKNOWN);
    cr_expect_eq(call_rates_get(rates, 3), 9);
}

Test(call_rates, samples_older_than_a_day_are_discarded)
{
    struct call_rates *rates = &unsampled;
    uint64_t now = 0;

    for (unsigned i = 0; i < 2 * CALL_RATES_MINUTES; i++, now += MINUTE)
        call_rates_sample(rates, now, i);
    for (unsigned i = 0; i < CALL_RATES_MINUTES; i++)
        cr_assert_eq(call_rates_get(rates, i), 1);
    cr_expect_eq(call_rates_get(rates, CALL_RATES_MINUTES), CALL_RATES_UNKNOWN);
    call_rates_sample(rates, now + MINUTE * 5 * CALL_RATES_MINUTES, 0);
    for (unsigned i = 1; i < CALL_RATES_MINUTES; i++)
        cr_assert_eq(call_rates_get(rates, i), CALL_RATES_UNKNOWN);
}
