/* tests/unit/server/worker/test_scheduling.c: A worker runs under SCHED_BATCH only while it is busy. */
#include <criterion/criterion.h>
#include <sched.h>

#include "server/worker/scheduling.h"

static uint64_t now_ms = 1000;

static int policy_after(struct scheduling *s, unsigned polls, unsigned events)
{
    for (unsigned i = 0; i < polls; i++)
        scheduling_on_poll(s, events, ++now_ms);
    return sched_getscheduler(0);
}

static struct scheduling start_under(int policy)
{
    cr_assert_eq(sched_setscheduler(0, policy, &(struct sched_param){0}), 0);
    return scheduling_init();
}

Test(scheduling, single_calls_and_one_burst_keep_the_normal_policy)
{
    struct scheduling s = start_under(SCHED_OTHER);

    cr_expect_eq(policy_after(&s, 1000, 1), SCHED_OTHER);
    cr_expect_eq(policy_after(&s, 1, 16), SCHED_OTHER);
}

Test(scheduling, load_selects_batch_until_it_ends_or_pauses)
{
    struct scheduling s = start_under(SCHED_OTHER);

    cr_expect_eq(policy_after(&s, 100, 8), SCHED_BATCH);
    cr_expect_eq(policy_after(&s, 200, 1), SCHED_OTHER);
    cr_expect_eq(policy_after(&s, 100, 8), SCHED_BATCH);
    now_ms += 1000;
    cr_expect_eq(policy_after(&s, 1, 1), SCHED_OTHER);
}

Test(scheduling, an_administrators_policy_stays)
{
    struct scheduling s = start_under(SCHED_BATCH);

    (void)policy_after(&s, 100, 8);
    cr_expect_eq(policy_after(&s, 200, 1), SCHED_BATCH);
}
