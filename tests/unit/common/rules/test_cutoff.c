/* The arithmetic of running calls. */
#include "common/rules/cutoff.h"

#include <criterion/criterion.h>

#include "common/request/msg.h"

enum { CALLS_MAX = 20 };

/* Unlike cr_assert_eq() alone, this prints both values. */
#define ASSERT_MS(actual, expected)                                    \
    cr_assert_eq(actual, expected, "%s is %lld ms, not %lld", #actual, \
                 (long long)(actual), (long long)(expected))

static struct cutoff decide(const struct cutoff_call *calls, size_t count, size_t own,
                            int64_t max, int64_t total)
{
    struct cutoff cutoff = cutoff_unlimited(calls[own].elapsed_ms);
    struct cutoff_others others = {.calls = 0};

    for (size_t i = 0; i < count; i++)
        if (i != own)
            cutoff_add_other(&others, calls[own], calls[i], i < own);
    cutoff_apply_cap(&cutoff, calls[own], max, total, &others);
    return cutoff;
}

static struct cutoff alone(uint32_t elapsed_ms, uint8_t unit_s, int64_t max,
                           int64_t total)
{
    return decide(&(struct cutoff_call){elapsed_ms, unit_s}, 1, 0, max, total);
}

Test(cutoff, a_single_call_gets_the_rest_of_a_cap_or_of_its_credit)
{
    ASSERT_MS(alone(0, 60, 500, 497).allowed_ms, 180000);
    ASSERT_MS(alone(117000, 60, 500, 497).allowed_ms, 180000);
    ASSERT_MS(alone(2500, 1, 0, -10).allowed_ms, 10000);
}

Test(cutoff, a_call_keeps_the_unit_that_it_has_started)
{
    ASSERT_MS(alone(0, 60, 10, 10).allowed_ms, 60000);
    ASSERT_MS(alone(59999, 60, 10, 99).allowed_ms, 60000);
    ASSERT_MS(alone(60000, 60, 10, 99).allowed_ms, 120000);
}

Test(cutoff, extreme_totals_do_not_overflow)
{
    ASSERT_MS(alone(0, 60, TOTAL_MAX, -TOTAL_MAX).allowed_ms, CUTOFF_NEVER_MS);
    ASSERT_MS(alone(0, 1, 0, TOTAL_MAX).allowed_ms, 1000);
    cr_assert_gt(alone(CUTOFF_NEVER_MS, 1, TOTAL_MAX, 0).next_ms, CUTOFF_NEVER_MS);
}

Test(cutoff, the_shortest_limit_applies_half_a_second_early)
{
    struct cutoff cutoff = alone(0, 60, 3, 0);

    cutoff_apply_duration(&cutoff, UINT64_MAX);
    ASSERT_MS(cutoff_deadline_ms(&cutoff), 179500);
    cutoff_apply_duration(&cutoff, 90000);
    ASSERT_MS(cutoff_deadline_ms(&cutoff), 89500);
    cutoff_apply_duration(&cutoff, 100);
    ASSERT_MS(cutoff_deadline_ms(&cutoff), 0);
}

Test(cutoff, a_guard_asks_at_seconds_27_and_57)
{
    ASSERT_MS(alone(0, 60, 1, 0).next_ms, 27000);
    ASSERT_MS(alone(26990, 60, 1, 0).next_ms, 57000);
    ASSERT_MS(alone(57010, 60, 9, 0).next_ms, 87000);
    ASSERT_MS(alone(0, 1, 3600, 0).next_ms, 27000);
}

Test(cutoff, the_last_request_for_seconds_comes_shortly_before_the_end)
{
    for (uint32_t credit = 4; credit < 400; credit++) {
        uint32_t asked_ms = 0, next_ms, requests = 1;

        while ((next_ms = alone(asked_ms, 1, credit, 0).next_ms) < credit * 1000) {
            cr_assert_gt(next_ms, asked_ms);
            asked_ms = next_ms;
            requests++;
        }
        cr_assert_lt(credit * 1000 - asked_ms, 3500);
        cr_assert_leq(requests, credit / 30 + 13);
    }
}

/* The reference hands out one unit at a time, to the call that needs it first. */
static void hand_out(const struct cutoff_call *calls, size_t count, int64_t units,
                     uint32_t *paid_ms)
{
    const uint32_t unit_ms = calls[0].unit_s * 1000U;

    for (size_t i = 0; i < count; i++)
        for (paid_ms[i] = 0; paid_ms[i] <= calls[i].elapsed_ms; units--)
            paid_ms[i] += unit_ms;
    for (; units > 0; units--) {
        size_t first = 0;

        for (size_t i = 1; i < count; i++)
            if (paid_ms[i] - calls[i].elapsed_ms <
                paid_ms[first] - calls[first].elapsed_ms)
                first = i;
        paid_ms[first] += unit_ms;
    }
}

Test(cutoff, units_go_to_the_calls_in_the_order_in_which_they_reach_them)
{
    for (uint32_t round = 0; round < 2000; round++) {
        const size_t count = 1 + round % CALLS_MAX;
        const uint8_t unit_s = round % 3 == 0 ? 1 : 60;
        const int64_t left = round % 151;
        struct cutoff_call calls[CALLS_MAX] = {{0}};
        uint32_t paid_ms[CALLS_MAX];

        /* Tenths of a unit make ties common. */
        for (uint32_t i = 0; i < count; i++)
            calls[i] =
                (struct cutoff_call){(round + i * i * round) % 37 * unit_s * 100, unit_s};
        hand_out(calls, count, left, paid_ms);
        for (size_t i = 0; i < count; i++)
            ASSERT_MS(decide(calls, count, i, left + 7, 7).allowed_ms, paid_ms[i]);
    }
}
