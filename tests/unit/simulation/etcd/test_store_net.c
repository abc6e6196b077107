/* The way to the simulated store is slow and faulty, but every request gets one answer. */
#include <criterion/criterion.h>
#include <string.h>

#include "tests/simulation/etcd/store_net.h"

enum { EVENT = 3, ASKER = 5, ASKED_MAX = 1000 };

static struct store *store;
static struct schedule schedule;
static uint64_t now_ms;
static struct store_net *net;

/* What came of each request. */
static struct {
    unsigned answers;
    enum kv_outcome outcome;
    uint64_t at_ms, revision;
} heard[ASKED_MAX];
static uint64_t asker_stands_still_until_ms;
static bool cut;

static uint64_t on_answer(void *arg, uint64_t asker, uint64_t number,
                          const struct kv_response *answer)
{
    (void)arg;
    cr_assert_eq(asker, (uint64_t)ASKER);
    if (asker_stands_still_until_ms > now_ms)
        return asker_stands_still_until_ms - now_ms;
    heard[number].answers++;
    heard[number].outcome = answer->outcome;
    heard[number].revision = answer->revision;
    heard[number].at_ms = now_ms;
    return 0;
}

static bool reaches(void *arg, uint64_t asker)
{
    (void)arg;
    (void)asker;
    return !cut;
}

static void begin(void)
{
    struct store_net_config config = {.schedule = &schedule,
                                      .event = EVENT,
                                      .now_ms = &now_ms,
                                      .answer = on_answer,
                                      .reaches = reaches};

    store = config.store = store_new(1);
    rng_seed(&config.rng, 1, 1);
    net = store_net_new(&config);
}

static void end(void)
{
    schedule_clear(&schedule);
    store_net_free(net);
    store_free(store);
}

TestSuite(store_net, .init = begin, .fini = end);

/* Puts a key. */
static void ask(uint64_t number, uint64_t timeout_ms)
{
    char key[] = "key";
    const struct kv_op op = {.kind = KV_PUT, .key = {key, sizeof key}};
    const struct kv_request request = {.txn = {.then = &op, .then_count = 1}};

    store_net_ask(net, ASKER, number, &request, timeout_ms);
    memset(key, 0, sizeof key); /* A request is copied when it is asked. */
}

/* Until this moment; UINT64_MAX: until nothing happens any more. */
static void run(uint64_t until_ms)
{
    while (schedule.count > 0 && schedule.events[0].at_ms <= until_ms) {
        const struct event e = schedule_next(&schedule);

        cr_assert_eq(e.kind, EVENT);
        now_ms = e.at_ms;
        store_net_event(net, &e);
    }
}

static void assert_unknown_at(uint64_t number, uint64_t at_ms)
{
    cr_assert_eq(heard[number].answers, 1u);
    cr_assert_eq(heard[number].outcome, KV_UNKNOWN);
    cr_assert_eq(heard[number].at_ms, at_ms);
}

Test(store_net, without_faults_the_store_answers_soon)
{
    ask(0, 1000);
    cr_assert_eq(heard[0].answers, 0u, "not before the asker is done");
    run(UINT64_MAX);
    cr_assert_eq(heard[0].answers, 1u);
    cr_assert_eq(heard[0].outcome, KV_OK);
    cr_assert_eq(heard[0].at_ms, 2u);
}

Test(store_net, the_store_gets_the_request_as_it_was_when_it_was_asked)
{
    const struct kv_op op = {.kind = KV_GET, .key = {"key", sizeof "key"}};

    ask(0, 1000);
    run(UINT64_MAX);
    cr_assert_eq(
        store_ask(store, &(struct kv_request){.txn = {.then = &op, .then_count = 1}})
            ->results[0]
            .count,
        1u);
}

Test(store_net, after_a_lost_request_the_asker_hears_UNKNOWN_at_its_timeout)
{
    store_net_rates(net)->request_lost = 1000;
    ask(0, 700);
    run(UINT64_MAX);
    assert_unknown_at(0, 700);
    cr_assert_eq(store_revision(store), 1u);
}

Test(store_net, a_request_is_done_although_its_answer_is_lost)
{
    store_net_rates(net)->answer_lost = 1000;
    ask(0, 700);
    run(UINT64_MAX);
    assert_unknown_at(0, 700);
    cr_assert_eq(store_revision(store), 2u);
}

Test(store_net, a_late_request_is_done_after_its_sender_gave_up)
{
    store_net_rates(net)->late = 1000;
    store_net_rates(net)->late_ms = 100000;
    ask(0, 1);
    run(1);
    assert_unknown_at(0, 1);
    cr_assert_eq(store_revision(store), 1u);
    run(UINT64_MAX);
    cr_assert_eq(store_revision(store), 2u);
    cr_assert_eq(heard[0].answers, 1u);
}

Test(store_net, a_request_that_is_done_twice_has_one_answer)
{
    store_net_rates(net)->twice = 1000;
    ask(0, 1000);
    run(UINT64_MAX);
    cr_assert_eq(store_revision(store), 3u);
    cr_assert_eq(heard[0].answers, 1u);
}

Test(store_net, a_broken_connection_is_heard_before_the_timeout)
{
    store_net_rates(net)->way_ms = 100000;
    store_net_rates(net)->broken = 1000;
    ask(0, 50000);
    run(UINT64_MAX);
    cr_assert_eq(heard[0].outcome, KV_UNKNOWN);
    cr_assert_lt(heard[0].at_ms, 50000u);
}

Test(store_net, answers_overtake_each_other)
{
    unsigned overtaken = 0;

    store_net_rates(net)->way_ms = 100;
    for (uint64_t i = 0; i < 100; i++)
        ask(i, 1000);
    run(UINT64_MAX);
    for (uint64_t i = 1; i < 100; i++)
        overtaken += heard[i].at_ms < heard[i - 1].at_ms;
    cr_assert_gt(overtaken, 10u);
}

Test(store_net, without_a_quorum_nothing_is_done_and_then_some_of_it_is)
{
    store_net_set_quorum(net, false);
    for (uint64_t i = 0; i < 100; i++)
        ask(i, 500);
    run(UINT64_MAX);
    for (uint64_t i = 0; i < 100; i++)
        assert_unknown_at(i, 500);
    cr_assert_eq(store_revision(store), 1u);
    store_net_set_quorum(net, true);
    run(UINT64_MAX);
    cr_assert_gt(store_revision(store), 1u);
    cr_assert_lt(store_revision(store), 101u);
    ask(100, 500);
    run(UINT64_MAX);
    cr_assert_eq(heard[100].outcome, KV_OK);
}

Test(store_net, without_a_connection_a_request_is_refused_and_never_sent)
{
    store_net_rates(net)->unsent = 1000;
    ask(0, 500);
    run(UINT64_MAX);
    cr_assert_eq(heard[0].answers, 1u);
    cr_assert_eq(heard[0].outcome, KV_REFUSED);
    cr_assert_eq(store_revision(store), 1u);
}

Test(store_net, nothing_gets_through_while_the_asker_is_cut_off)
{
    unsigned refused = 0, unknown = 0;

    cut = true;
    for (uint64_t i = 0; i < 100; i++)
        ask(i, 500);
    run(500);
    for (uint64_t i = 0; i < 100; i++) {
        refused += heard[i].outcome == KV_REFUSED;
        unknown += heard[i].outcome == KV_UNKNOWN;
    }
    cr_assert_eq(refused + unknown, 100u);
    cr_assert_gt(refused, 10u);
    cr_assert_gt(unknown, 10u);
    cr_assert_eq(store_revision(store), 1u);
    cut = false;
    ask(100, 500);
    run(UINT64_MAX);
    cr_assert_eq(heard[100].outcome, KV_OK);
}

Test(store_net, an_asker_that_stands_still_gets_its_answer_later)
{
    asker_stands_still_until_ms = 5000;
    ask(0, 500);
    run(UINT64_MAX);
    cr_assert_eq(heard[0].answers, 1u);
    cr_assert_eq(heard[0].outcome, KV_OK);
    cr_assert_eq(heard[0].at_ms, 5000u);
}

Test(store_net, whatever_goes_wrong_each_request_has_one_answer_by_its_timeout)
{
    *store_net_rates(net) = (struct store_net_rates){.way_ms = 50,
                                                     .late_ms = 10000,
                                                     .late = 100,
                                                     .unsent = 100,
                                                     .request_lost = 100,
                                                     .answer_lost = 100,
                                                     .twice = 100,
                                                     .broken = 100};
    for (uint64_t i = 0; i < ASKED_MAX; i++) {
        ask(i, 2000);
        run(now_ms + 10);
        if (i % 100 == 0)
            store_net_set_quorum(net, i % 200 == 0);
    }
    run(UINT64_MAX);
    for (uint64_t i = 0; i < ASKED_MAX; i++)
        cr_assert_eq(heard[i].answers, 1u, "request %d", (int)i);
}
