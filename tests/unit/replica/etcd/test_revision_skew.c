/* tests/unit/replica/etcd/test_revision_skew.c: a member of etcd with lower revisions than the others is found, and not asked while another one can
 * be. */
#include <criterion/criterion.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <time.h>

#include "common/base/clock.h"
#include "common/base/log.h"
#include "replica/etcd/etcd.h"
#include "replica/etcd/revision_skew.h"
#include "tests/lib/http_server.h"

enum { LIMIT_MS = 5000, ELECTION_MS = 5000 };

/* ---- two sights ---- */

static struct etcd_skew_sample at(uint64_t index, uint64_t revision)
{
    return (struct etcd_skew_sample){
        .cluster = 1, .index = index, .low = revision, .high = revision};
}

static bool is_lower(struct etcd_skew_sample a, struct etcd_skew_sample b)
{
    return etcd_skew_sample_is_lower(&a, &b);
}

Test(sight, at_the_same_entry_the_lower_revision_is_lower)
{
    cr_assert(is_lower(at(42, 22), at(42, 32)));
    cr_assert_not(is_lower(at(42, 32), at(42, 22)));
    cr_assert_not(is_lower(at(42, 32), at(42, 32)));
}

Test(sight, a_member_that_is_behind_is_not_lower)
{
    cr_assert_not(is_lower(at(40, 30), at(42, 32)));
    cr_assert(is_lower(at(40, 29), at(42, 32)), "only two entries came since");
}

Test(sight, entries_without_a_change_do_not_make_a_member_lower)
{
    cr_assert_not(is_lower(at(50, 32), at(42, 32)));
    cr_assert(is_lower(at(50, 31), at(42, 32)), "no entry lowers a revision");
}

Test(sight, a_revision_that_grew_during_the_look_shows_nothing_within_its_bounds)
{
    struct etcd_skew_sample busy = {.cluster = 1, .index = 42, .low = 20, .high = 35},
                            calm = at(42, 32);

    cr_assert_not(etcd_skew_sample_is_lower(&busy, &calm));
    cr_assert_not(etcd_skew_sample_is_lower(&calm, &busy));
    cr_assert_not(etcd_skew_sample_is_same(&calm, &busy));
    cr_assert(etcd_skew_sample_is_same(&calm, &calm));
}

Test(sight, members_of_different_clusters_are_not_compared)
{
    struct etcd_skew_sample other = at(42, 22), one = at(42, 32);

    other.cluster = 2;
    cr_assert_not(etcd_skew_sample_is_lower(&other, &one));
}

/* ---- members ---- */

/* In place of three of etcd's. */
static struct member {
    struct http_server server;
    uint64_t revision, index;
    unsigned transactions;
    bool dead;            /* it only ends connections */
    bool ends;            /* each connection, after the answer */
    bool silent, refuses; /* when it is looked at */
} members[3];

static uv_loop_t loop;
static struct etcd_config config;
static struct etcd *etcd;
static uint64_t later_ms;

/* The tests' clock can be put forward. It takes the place of common/base/clock.c. */
uint64_t clock_mono_us(void)
{
    struct timespec now;

    clock_gettime(CLOCK_MONOTONIC, &now);
    return ((uint64_t)now.tv_sec * 1000 + later_ms) * 1000 + (uint64_t)now.tv_nsec / 1000;
}

uint64_t clock_mono_ms(void)
{
    return clock_mono_us() / 1000;
}

uint64_t clock_wall_ms(void)
{
    return 0;
}

static void reply_status(struct http_client *client, const struct member *member)
{
    char text[256];

    snprintf(text, sizeof text,
             "{\"header\":{\"cluster_id\":\"1\",\"revision\":\"%" PRIu64
             "\"},\"leader\":\"1\",\"raftAppliedIndex\":\"%" PRIu64 "\"}",
             member->revision, member->index);
    http_reply(client, 200, text);
}

static void answer(struct member *member, struct http_client *client,
                   const struct http_request *request)
{
    static const char refusal[] =
        "{\"message\":\"etcdserver: permission denied\",\"code\":7}";

    if (member->dead) {
        http_hang_up(client);
        return;
    }
    if (strstr(request->head, "/v3/maintenance/status") != NULL) {
        if (member->refuses)
            http_reply(client, 403, refusal);
        else if (!member->silent)
            reply_status(client, member);
    } else if (strstr(request->head, "/v3/kv/txn") != NULL) {
        member->transactions++;
        http_reply(
            client, 200,
            "{\"header\":{\"cluster_id\":\"1\",\"revision\":\"7\"},\"succeeded\":true}");
    } else {
        http_reply(client, 200, "{\"etcdserver\":\"3.4.23\"}");
    }
    if (member->ends)
        http_hang_up(client);
}

static void answer_0(struct http_client *client, const struct http_request *request)
{
    answer(&members[0], client, request);
}

static void answer_1(struct http_client *client, const struct http_request *request)
{
    answer(&members[1], client, request);
}

static void answer_2(struct http_client *client, const struct http_request *request)
{
    answer(&members[2], client, request);
}

static void begin(void)
{
    static http_answer *const answers[] = {answer_0, answer_1, answer_2};

    log_init("test", LOG_LEVEL_NONE);
    uv_loop_init(&loop);
    config = (struct etcd_config){.loop = &loop, .endpoint_count = 3};
    for (size_t i = 0; i < 3; i++) {
        http_server_start(&members[i].server, &loop, answers[i]);
        config.endpoints[i] = members[i].server.url;
        members[i].revision = 32;
        members[i].index = 42;
    }
    cr_assert_eq(etcd_new(&config, &etcd), ERR_OK);
}

static void end(void)
{
    etcd_free(etcd);
    uv_run(&loop, UV_RUN_DEFAULT);
}

TestSuite(etcd_members, .init = begin, .fini = end, .timeout = 30);

static void note(void *arg, const struct kv_response *answered)
{
    *(enum kv_outcome *)arg = answered->outcome;
}

/* One request, and all that follows from it. */
static enum kv_outcome ask(void)
{
    const struct kv_request nothing = {.kind = KV_TXN};
    enum kv_outcome outcome = KV_TOO_LARGE;

    cr_assert_eq(etcd_send(etcd, &nothing, LIMIT_MS, note, &outcome), ERR_OK);
    uv_run(&loop, UV_RUN_DEFAULT);
    return outcome;
}

static void expect_asked(size_t i)
{
    cr_assert_str_eq(etcd_health(etcd).endpoint, members[i].server.url);
}

Test(etcd_members, equal_ones_are_asked_in_the_order_of_the_configuration)
{
    cr_assert_eq(ask(), KV_OK);
    expect_asked(0);
    cr_assert_str_empty(etcd_health(etcd).message);
}

Test(etcd_members, the_first_answer_of_one_with_lower_revisions_is_not_given)
{
    members[0].revision = 22;
    cr_assert_eq(ask(), KV_UNKNOWN);
    expect_asked(1);
    cr_assert_eq(ask(), KV_OK);
    cr_assert_eq(members[0].transactions, 1);
}

Test(etcd_members, one_with_lower_revisions_is_named_until_it_was_replaced)
{
    members[1].revision = 22;
    cr_assert_eq(ask(), KV_OK);
    cr_assert_not_null(strstr(etcd_health(etcd).message, members[1].server.url));
    cr_assert_eq(etcd_health(etcd).error, ETCD_ERR_NONE);
    members[1].revision = 32;
    later_ms += LIMIT_MS;
    cr_assert_eq(ask(), KV_OK);
    cr_assert_str_empty(etcd_health(etcd).message);
}

Test(etcd_members, one_that_was_started_again_is_looked_at_before_its_answer_is_given)
{
    members[0].ends = true;
    cr_assert_eq(ask(), KV_OK);
    members[0].revision = 22;
    later_ms += 1000;
    cr_assert_eq(ask(), KV_UNKNOWN);
    expect_asked(1);
}

Test(etcd_members, when_another_one_dies_the_one_with_lower_revisions_is_passed_over)
{
    members[1].revision = 22;
    ask();
    members[0].dead = true;
    cr_assert_neq(ask(), KV_OK);
    expect_asked(2);
    cr_assert_eq(ask(), KV_OK);
    cr_assert_eq(members[1].transactions, 0);
}

Test(etcd_members, one_with_lower_revisions_is_asked_if_no_other_has_answered_for_long)
{
    members[1].revision = 22;
    ask();
    members[0].dead = true;
    members[2].dead = true;
    for (int i = 0; i < 4; i++)
        cr_assert_neq(ask(), KV_OK);
    cr_assert_eq(members[1].transactions, 0, "a leader may be elected now");
    later_ms += ELECTION_MS;
    for (int i = 0; i < 2 && ask() != KV_OK; i++)
        continue;
    expect_asked(1);
    cr_assert_eq(ask(), KV_OK);
}

Test(etcd_members, those_that_may_not_be_looked_at_are_asked_all_the_same)
{
    for (size_t i = 0; i < 3; i++)
        members[i].refuses = true;
    members[0].revision = 22;
    cr_assert_eq(ask(), KV_OK);
    expect_asked(0);
    cr_assert_str_empty(etcd_health(etcd).message);
}

Test(etcd_members, one_that_says_nothing_delays_one_answer_by_a_fraction_of_a_second)
{
    uint64_t begun_ms = clock_mono_ms();
    enum kv_outcome outcome = KV_TOO_LARGE;

    members[2].silent = true;
    cr_assert_eq(
        etcd_send(etcd, &(struct kv_request){.kind = KV_TXN}, LIMIT_MS, note, &outcome),
        ERR_OK);
    while (outcome == KV_TOO_LARGE)
        uv_run(&loop, UV_RUN_ONCE);
    cr_assert_eq(outcome, KV_OK);
    cr_assert_lt(clock_mono_ms() - begun_ms, 900);
}
