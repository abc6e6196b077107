/* tests/unit/server/worker/test_handover_wait.c: how long an old worker waits for the next state process. */
#include "server/worker/handover_wait.h"

#include <criterion/criterion.h>

enum { ANSWER_MS = 10000, DRAIN_MS = 30000, LOST_MS = 5000, HOUR_MS = 3600000 };

static struct handover_wait lost(void)
{
    struct handover_wait gap = {.answer_ms = ANSWER_MS, .drain_ms = DRAIN_MS};

    cr_assert_eq(handover_wait_drop_calls_ms(&gap), UINT64_MAX, "it has its own master");
    handover_wait_on_master_exit(&gap, LOST_MS);
    return gap;
}

Test(gap, without_a_master_counts_wait_for_a_minute_and_calls_for_drain_time_more)
{
    const struct handover_wait gap = lost();

    cr_expect_eq(handover_wait_hold_until_ms(&gap), LOST_MS + 60000);
    cr_expect_eq(handover_wait_drop_calls_ms(&gap), LOST_MS + 60000 + DRAIN_MS);
}

Test(gap, once_a_state_process_serves_answer_time_begins_anew_and_no_call_is_cut)
{
    struct handover_wait gap = lost();

    handover_wait_on_heartbeat(&gap, HANDOVER_MSG_SERVING, 50000);
    handover_wait_on_heartbeat(&gap, HANDOVER_MSG_SERVING, 51000);
    cr_expect_eq(handover_wait_hold_until_ms(&gap), 50000 + ANSWER_MS);
    cr_expect_eq(handover_wait_drop_calls_ms(&gap), UINT64_MAX);
}

Test(gap, a_recovery_may_take_hours_and_uses_none_of_the_minute)
{
    struct handover_wait gap = lost();

    handover_wait_on_heartbeat(&gap, HANDOVER_MSG_RECOVERING, LOST_MS + 1000);
    handover_wait_on_heartbeat(&gap, HANDOVER_MSG_RECOVERING, LOST_MS + 2000);
    cr_expect_eq(handover_wait_hold_until_ms(&gap), UINT64_MAX);
    cr_expect_eq(handover_wait_drop_calls_ms(&gap), UINT64_MAX);
    handover_wait_on_heartbeat(&gap, HANDOVER_MSG_DOWN, LOST_MS + 1000 + HOUR_MS);
    cr_expect_eq(handover_wait_hold_until_ms(&gap), LOST_MS + 60000 + HOUR_MS);
}

Test(gap, masters_that_fail_again_and_again_add_only_the_time_of_their_recoveries)
{
    struct handover_wait gap = lost();

    for (uint64_t i = 1; i <= 10; i++) {
        handover_wait_on_heartbeat(&gap, HANDOVER_MSG_RECOVERING, LOST_MS + i * 2000);
        handover_wait_on_master_exit(&gap, LOST_MS + i * 2000 + 100);
    }
    cr_expect_eq(handover_wait_hold_until_ms(&gap), LOST_MS + 60000 + 10 * 100);
}

Test(gap, a_master_that_comes_during_drain_time_saves_the_calls)
{
    struct handover_wait gap = lost();

    handover_wait_on_heartbeat(&gap, HANDOVER_MSG_SERVING, LOST_MS + 70000);
    cr_expect_eq(handover_wait_drop_calls_ms(&gap), UINT64_MAX);
}

Test(gap,
     a_state_process_that_crashes_later_opens_no_gap_but_the_next_restart_has_a_whole_one)
{
    struct handover_wait gap = lost();

    handover_wait_on_heartbeat(&gap, HANDOVER_MSG_SERVING, 50000);
    handover_wait_on_heartbeat(&gap, HANDOVER_MSG_DOWN, HOUR_MS);
    cr_expect_eq(handover_wait_hold_until_ms(&gap), 50000 + ANSWER_MS);
    cr_expect_eq(handover_wait_drop_calls_ms(&gap), UINT64_MAX);
    handover_wait_on_master_exit(&gap, HOUR_MS);
    cr_expect_eq(handover_wait_hold_until_ms(&gap), HOUR_MS + 60000);
}
