/* tests/unit/simulation/etcd/test_store_net.c: Tests that every request gets exactly one
 * response, however slow and unreliable the network to the simulated store is. */
#include <criterion/criterion.h>
#include <string.h>

#include "tests/simulation/etcd/store_net.h"

enum { EVENT = 3, CLIENT = 5, REQUESTS_MAX = 1000 };

static struct store *store;
static struct schedule schedule;
static uint64_t now_ms;
static struct store_net *net;

/* The responses received, indexed by request number. */
static struct {
    unsigned count;
    enum kv_outcome outcome;
    uint64_t at_ms, revision;
} received[REQUESTS_MAX];
static uint64_t client_paused_until_ms;
static bool cut_off;

static uint64_t on_response(void *arg, uint64_t client, uint64_t number,
                            const struct kv_response *response)
{
    (void)arg;
    cr_assert_eq(client, (uint64_t)CLIENT);
    if (client_paused_until_ms > now_ms)
        return client_paused_until_ms - now_ms;
    received[number].count++;
    received[number].outcome = response->outcome;
    received[number].revision = response->revision;
    received[number].at_ms = now_ms;
    return 0;
}

static bool is_reachable(void *arg, uint64_t client)
{
    (void)arg;
    (void)client;
    return !cut_off;
}

static void set_up(void)
{
    struct store_net_config config = {.schedule = &schedule,
                                      .event = EVENT,
                                      .now_ms = &now_ms,
                                      .on_response = on_response,
                                      .is_reachable = is_reachable};

    store = config.store = store_new(1);
    rng_seed(&config.rng, 1, 1);
    net = store_net_new(&config);
}

static void tear_down(void)
{
    schedule_clear(&schedule);
    store_net_free(net);
    store_free(store);
}

TestSuite(store_net, .init = set_up, .fini = tear_down);

/* Sends request `number`, which puts one key. */
static void send_put(uint64_t number, uint64_t timeout_ms)
{
    char key[] = "key";
    const struct kv_op op = {.kind = KV_PUT, .key = {key, sizeof key}};
    const struct kv_request request = {.txn = {.then = &op, .then_count = 1}};

    store_net_send(net, CLIENT, number, &request, timeout_ms);
    memset(key, 0, sizeof key); /* The network must have copied the request. */
}

/* Processes events up to the time until_ms, or all events if it is UINT64_MAX. */
static void run_until(uint64_t until_ms)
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
    cr_assert_eq(received[number].count, 1u);
    cr_assert_eq(received[number].outcome, KV_UNKNOWN);
    cr_assert_eq(received[number].at_ms, at_ms);
}

Test(store_net, without_faults_a_response_arrives_after_one_round_trip)
{
    send_put(0, 1000);
    cr_assert_eq(received[0].count, 0u, "not before the asker is done");
    run_until(UINT64_MAX);
    cr_assert_eq(received[0].count, 1u);
    cr_assert_eq(received[0].outcome, KV_OK);
    cr_assert_eq(received[0].at_ms, 2u);
}

Test(store_net, a_request_is_copied_when_it_is_sent)
{
    const struct kv_op op = {.kind = KV_GET, .key = {"key", sizeof "key"}};

    send_put(0, 1000);
    run_until(UINT64_MAX);
    cr_assert_eq(
        store_execute(store, &(struct kv_request){.txn = {.then = &op, .then_count = 1}})
            ->results[0]
            .count,
        1u);
}

Test(store_net, a_lost_request_gets_UNKNOWN_at_its_timeout)
{
    store_net_rates(net)->request_lost = 1000;
    send_put(0, 700);
    run_until(UINT64_MAX);
    assert_unknown_at(0, 700);
    cr_assert_eq(store_revision(store), 1u);
}

Test(store_net, a_request_is_executed_even_if_its_response_is_lost)
{
    store_net_rates(net)->response_lost = 1000;
    send_put(0, 700);
    run_until(UINT64_MAX);
    assert_unknown_at(0, 700);
    cr_assert_eq(store_revision(store), 2u);
}

Test(store_net, a_late_request_is_executed_after_its_client_timed_out)
{
    store_net_rates(net)->late = 1000;
    store_net_rates(net)->late_ms = 100000;
    send_put(0, 1);
    run_until(1);
    assert_unknown_at(0, 1);
    cr_assert_eq(store_revision(store), 1u);
    run_until(UINT64_MAX);
    cr_assert_eq(store_revision(store), 2u);
    cr_assert_eq(received[0].count, 1u);
}

Test(store_net, a_duplicated_request_gets_one_response)
{
    store_net_rates(net)->duplicated = 1000;
    send_put(0, 1000);
    run_until(UINT64_MAX);
    cr_assert_eq(store_revision(store), 3u);
    cr_assert_eq(received[0].count, 1u);
}

Test(store_net, a_broken_connection_is_reported_before_the_timeout)
{
    store_net_rates(net)->latency_ms = 100000;
    store_net_rates(net)->broken = 1000;
    send_put(0, 50000);
    run_until(UINT64_MAX);
    cr_assert_eq(received[0].outcome, KV_UNKNOWN);
    cr_assert_lt(received[0].at_ms, 50000u);
}

Test(store_net, responses_can_be_reordered)
{
    unsigned overtaken = 0;

    store_net_rates(net)->latency_ms = 100;
    for (uint64_t i = 0; i < 100; i++)
        send_put(i, 1000);
    run_until(UINT64_MAX);
    for (uint64_t i = 1; i < 100; i++)
        overtaken += received[i].at_ms < received[i - 1].at_ms;
    cr_assert_gt(overtaken, 10u);
}

Test(store_net, requests_wait_without_quorum_and_some_execute_when_it_returns)
{
    store_net_set_quorum(net, false);
    for (uint64_t i = 0; i < 100; i++)
        send_put(i, 500);
    run_until(UINT64_MAX);
    for (uint64_t i = 0; i < 100; i++)
        assert_unknown_at(i, 500);
    cr_assert_eq(store_revision(store), 1u);
    store_net_set_quorum(net, true);
    run_until(UINT64_MAX);
    cr_assert_gt(store_revision(store), 1u);
    cr_assert_lt(store_revision(store), 101u);
    send_put(100, 500);
    run_until(UINT64_MAX);
    cr_assert_eq(received[100].outcome, KV_OK);
}

Test(store_net, without_a_connection_a_request_is_refused_and_never_sent)
{
    store_net_rates(net)->unsent = 1000;
    send_put(0, 500);
    run_until(UINT64_MAX);
    cr_assert_eq(received[0].count, 1u);
    cr_assert_eq(received[0].outcome, KV_REFUSED);
    cr_assert_eq(store_revision(store), 1u);
}

Test(store_net, nothing_is_delivered_while_the_client_is_cut_off)
{
    unsigned refused = 0, unknown = 0;

    cut_off = true;
    for (uint64_t i = 0; i < 100; i++)
        send_put(i, 500);
    run_until(500);
    for (uint64_t i = 0; i < 100; i++) {
        refused += received[i].outcome == KV_REFUSED;
        unknown += received[i].outcome == KV_UNKNOWN;
    }
    cr_assert_eq(refused + unknown, 100u);
    cr_assert_gt(refused, 10u);
    cr_assert_gt(unknown, 10u);
    cr_assert_eq(store_revision(store), 1u);
    cut_off = false;
    send_put(100, 500);
    run_until(UINT64_MAX);
    cr_assert_eq(received[100].outcome, KV_OK);
}

Test(store_net, a_paused_client_gets_its_response_when_it_resumes)
{
    client_paused_until_ms = 5000;
    send_put(0, 500);
    run_until(UINT64_MAX);
    cr_assert_eq(received[0].count, 1u);
    cr_assert_eq(received[0].outcome, KV_OK);
    cr_assert_eq(received[0].at_ms, 5000u);
}

Test(store_net, every_request_gets_exactly_one_response_under_all_faults)
{
    *store_net_rates(net) = (struct store_net_rates){.latency_ms = 50,
                                                     .late_ms = 10000,
                                                     .late = 100,
                                                     .unsent = 100,
                                                     .request_lost = 100,
                                                     .response_lost = 100,
                                                     .duplicated = 100,
                                                     .broken = 100};
    for (uint64_t i = 0; i < REQUESTS_MAX; i++) {
        send_put(i, 2000);
        run_until(now_ms + 10);
        if (i % 100 == 0)
            store_net_set_quorum(net, i % 200 == 0);
    }
    run_until(UINT64_MAX);
    for (uint64_t i = 0; i < REQUESTS_MAX; i++)
        cr_assert_eq(received[i].count, 1u, "request %d", (int)i);
}
