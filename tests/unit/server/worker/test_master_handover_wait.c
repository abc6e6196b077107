/* tests/unit/server/worker/test_master_handover_wait.c: Tests how long an old worker waits for
 * the next state process during a restart. */
#include "server/worker/master_handover_wait.h"

#include <criterion/criterion.h>

enum { ANSWER_MS = 10000, DRAIN_MS = 30000, EXIT_MS = 5000, HOUR_MS = 3600000 };

static struct handover_wait after_master_exit(void)
{
    struct handover_wait wait = {.answer_ms = ANSWER_MS, .drain_ms = DRAIN_MS};

    cr_assert_eq(handover_wait_drop_calls_ms(&wait), UINT64_MAX, "it has its own master");
    handover_wait_on_master_exit(&wait, EXIT_MS);
    return wait;
}

Test(handover_wait, without_a_master_counts_wait_a_minute_and_calls_also_get_drain_time)
{
    const struct handover_wait wait = after_master_exit();

    cr_expect_eq(handover_wait_hold_until_ms(&wait), EXIT_MS + 60000);
    cr_expect_eq(handover_wait_drop_calls_ms(&wait), EXIT_MS + 60000 + DRAIN_MS);
}

Test(handover_wait, a_serving_state_process_restarts_answer_time_and_no_call_is_dropped)
{
    struct handover_wait wait = after_master_exit();

    handover_wait_on_heartbeat(&wait, HANDOVER_MSG_SERVING, 50000);
    handover_wait_on_heartbeat(&wait, HANDOVER_MSG_SERVING, 51000);
    cr_expect_eq(handover_wait_hold_until_ms(&wait), 50000 + ANSWER_MS);
    cr_expect_eq(handover_wait_drop_calls_ms(&wait), UINT64_MAX);
}

Test(handover_wait, time_spent_in_recovery_does_not_count_towards_the_wait)
{
    struct handover_wait wait = after_master_exit();

    handover_wait_on_heartbeat(&wait, HANDOVER_MSG_RECOVERING, EXIT_MS + 1000);
    handover_wait_on_heartbeat(&wait, HANDOVER_MSG_RECOVERING, EXIT_MS + 2000);
    cr_expect_eq(handover_wait_hold_until_ms(&wait), UINT64_MAX);
    cr_expect_eq(handover_wait_drop_calls_ms(&wait), UINT64_MAX);
    handover_wait_on_heartbeat(&wait, HANDOVER_MSG_DOWN, EXIT_MS + 1000 + HOUR_MS);
    cr_expect_eq(handover_wait_hold_until_ms(&wait), EXIT_MS + 60000 + HOUR_MS);
}

Test(handover_wait,
     repeatedly_failing_masters_extend_the_wait_only_by_their_recovery_time)
{
    struct handover_wait wait = after_master_exit();

    for (uint64_t i = 1; i <= 10; i++) {
        handover_wait_on_heartbeat(&wait, HANDOVER_MSG_RECOVERING, EXIT_MS + i * 2000);
        handover_wait_on_master_exit(&wait, EXIT_MS + i * 2000 + 100);
    }
    cr_expect_eq(handover_wait_hold_until_ms(&wait), EXIT_MS + 60000 + 10 * 100);
}

Test(handover_wait, a_master_that_starts_during_drain_time_saves_the_calls)
{
    struct handover_wait wait = after_master_exit();

    handover_wait_on_heartbeat(&wait, HANDOVER_MSG_SERVING, EXIT_MS + 70000);
    cr_expect_eq(handover_wait_drop_calls_ms(&wait), UINT64_MAX);
}

Test(handover_wait, a_later_state_process_crash_starts_no_wait_but_the_next_restart_does)
{
    struct handover_wait wait = after_master_exit();

    handover_wait_on_heartbeat(&wait, HANDOVER_MSG_SERVING, 50000);
    handover_wait_on_heartbeat(&wait, HANDOVER_MSG_DOWN, HOUR_MS);
    cr_expect_eq(handover_wait_hold_until_ms(&wait), 50000 + ANSWER_MS);
    cr_expect_eq(handover_wait_drop_calls_ms(&wait), UINT64_MAX);
    handover_wait_on_master_exit(&wait, HOUR_MS);
    cr_expect_eq(handover_wait_hold_until_ms(&wait), HOUR_MS + 60000);
}
