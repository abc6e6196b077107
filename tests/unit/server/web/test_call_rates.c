/* Calls of each minute, as the page in the browser shows them. */
#include <criterion/criterion.h>

#include "common/base/clock.h"
#include "server/web/call_rates.h"

#define MINUTE UINT64_C(60000)

/* Nobody has looked yet. Each test has a process of its own. */
static struct rates never;

Test(rates, the_calls_between_the_start_and_the_first_look_count)
{
    struct rates *rates = rates_map();

    cr_assert_not_null(rates);
    cr_expect_eq(rates_ago(rates, 0), 0);
    rates_note(rates, clock_mono_ms(), 5);
    cr_expect_eq(rates_ago(rates, 0), 5);
}

Test(rates, calls_count_for_the_minute_in_which_they_were_noted)
{
    struct rates *rates = &never;

    cr_expect_eq(rates_ago(rates, 0), RATES_UNKNOWN);
    rates_note(rates, 0, 5);
    cr_expect_eq(rates_ago(rates, 0), 0,
                 "what came before the first look is of no minute");
    rates_note(rates, 30000, 7);
    rates_note(rates, MINUTE - 1, 8);
    cr_expect_eq(rates_ago(rates, 0), 3);
    rates_note(rates, MINUTE, 12);
    cr_expect_eq(rates_ago(rates, 0), 4);
    cr_expect_eq(rates_ago(rates, 1), 3);
    cr_expect_eq(rates_ago(rates, 2), RATES_UNKNOWN);
}

Test(rates, minutes_in_which_nobody_looked_are_unknown)
{
    struct rates *rates = &never;

    rates_note(rates, 0, 0);
    rates_note(rates, 1, 9);
    rates_note(rates, 3 * MINUTE, 900);
    cr_expect_eq(rates_ago(rates, 0), 0);
    cr_expect_eq(rates_ago(rates, 1), RATES_UNKNOWN);
    cr_expect_eq(rates_ago(rates, 2), RATES_UNKNOWN);
    cr_expect_eq(rates_ago(rates, 3), 9);
}

Test(rates, a_day_later_nothing_old_is_left)
{
    struct rates *rates = &never;
    uint64_t now = 0;

    for (unsigned i = 0; i < 2 * RATES_MINUTES; i++, now += MINUTE)
        rates_note(rates, now, i);
    for (unsigned i = 0; i < RATES_MINUTES; i++)
        cr_assert_eq(rates_ago(rates, i), 1);
    cr_expect_eq(rates_ago(rates, RATES_MINUTES), RATES_UNKNOWN);
    rates_note(rates, now + MINUTE * 5 * RATES_MINUTES, 0);
    for (unsigned i = 1; i < RATES_MINUTES; i++)
        cr_assert_eq(rates_ago(rates, i), RATES_UNKNOWN);
}
