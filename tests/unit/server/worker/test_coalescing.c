/* A worker pauses only while many calls are active and it has time to spare. */
#include <criterion/criterion.h>

#include "server/worker/coalescing.h"

enum { MANY = 200 };

static struct coalescing state;

Test(coalescing, a_busy_worker_pauses_for_the_rest_of_the_interval)
{
    cr_assert_eq(coalescing_pause_us(&state, MANY, MANY, 30), COALESCING_US - 30);
    cr_assert_eq(coalescing_pause_us(&state, 1, MANY, 10), COALESCING_US - 10);
}

Test(coalescing, a_saturated_worker_does_not_pause)
{
    cr_assert_eq(coalescing_pause_us(&state, MANY, MANY, COALESCING_US + 1), 0);
}

Test(coalescing, a_worker_with_few_calls_does_not_pause)
{
    cr_assert_eq(coalescing_pause_us(&state, MANY, COALESCING_MIN_CALLS - 1, 0), 0);
}

Test(coalescing, one_active_call_among_many_silent_ones_is_not_delayed)
{
    for (int i = 0; i < 1000; i++)
        cr_assert_eq(coalescing_pause_us(&state, 1, MANY, 0), 0);
    cr_assert_gt(coalescing_pause_us(&state, MANY, MANY, 0), 0, "a burst still counts");
}

Test(coalescing, pauses_end_soon_after_a_long_burst)
{
    for (int i = 0; i < 1000; i++)
        coalescing_pause_us(&state, MANY, MANY, 0);
    for (int i = 0; i < COALESCING_MAX_CREDIT; i++)
        coalescing_pause_us(&state, 1, MANY, 0);
    cr_assert_eq(coalescing_pause_us(&state, 1, MANY, 0), 0);
}
