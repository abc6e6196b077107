/* tests/unit/replica/etcd/test_etcd.c: what becomes of requests to servers that are slow, break off, lie or are gone. */
#include <criterion/criterion.h>
#include <netdb.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "common/base/clock.h"
#include "common/base/log.h"
#include "common/base/tcp_mss.h"
#include "replica/etcd/etcd.h"
#include "tests/lib/http_server.h"

#define HEADER "\"header\":{\"cluster_id\":\"3\",\"revision\":\"7\",\"raft_term\":\"2\"}"
#define GOOD   "{" HEADER ",\"succeeded\":true}"

enum { LIMIT_MS = 5000, SHORT_MS = 100, NAMES_MS = 1500 };

static uv_loop_t loop;
static struct http_server first, second;
static struct etcd_config config;
static struct etcd *etcd;
static const struct kv_request nothing = {.kind = KV_TXN};

static unsigned answers[KV_UNKNOWN + 1], logins, ignored;
static const char *version;
static uint64_t later_ms;

/* The tests' clock can be put forward. It takes the place of common/base/clock.c. */
static uint64_t now_us(clockid_t clock)
{
    struct timespec now;

    clock_gettime(clock, &now);
    return (uint64_t)now.tv_sec * 1000000 + (uint64_t)now.tv_nsec / 1000;
}

uint64_t clock_mono_us(void)
{
    return now_us(CLOCK_MONOTONIC) + later_ms * 1000;
}

uint64_t clock_mono_ms(void)
{
    return clock_mono_us() / 1000;
}

uint64_t clock_wall_ms(void)
{
    return now_us(CLOCK_REALTIME) / 1000;
}

/* libcurl looks names up with this one. DNS is slow, and knows nothing. */
int getaddrinfo(const char *name, const char *service, const struct addrinfo *hints,
                struct addrinfo **found)
{
    const struct timespec slow = {NAMES_MS / 1000, NAMES_MS % 1000 * 1000000L};

    (void)name;
    (void)service;
    (void)hints;
    (void)found;
    nanosleep(&slow, NULL);
    return EAI_NONAME;
}

static void count_answer(void *arg, const struct kv_response *answer)
{
    (void)arg;
    answers[answer->outcome]++;
}

static void ask(uint64_t limit_ms)
{
    cr_assert_eq(etcd_send(etcd, &nothing, limit_ms, count_answer, NULL), ERR_OK);
}

/* Ask, and wait for the answer. */
static void expect(uint64_t limit_ms, enum kv_outcome outcome)
{
    memset(answers, 0, sizeof answers);
    ask(limit_ms);
    uv_run(&loop, UV_RUN_DEFAULT);
    cr_assert_eq(answers[outcome], 1, "%s", etcd_health(etcd).message);
}

static void expect_trouble(enum etcd_error trouble)
{
    cr_assert_eq(etcd_health(etcd).error, trouble, "%s", etcd_health(etcd).message);
}

static void begin(void)
{
    log_init("test", LOG_LEVEL_NONE);
    version = "{\"etcdserver\":\"3.4.23\"}";
    uv_loop_init(&loop);
    config = (struct etcd_config){.loop = &loop};
}

static void open_etcd(void)
{
    cr_assert_eq(etcd_new(&config, &etcd), ERR_OK);
}

/* One or two servers that answer like this. */
static void serve(http_answer *from_first, http_answer *from_second)
{
    http_server_start(&first, &loop, from_first);
    config.endpoints[config.endpoint_count++] = first.url;
    if (from_second != NULL) {
        http_server_start(&second, &loop, from_second);
        config.endpoints[config.endpoint_count++] = second.url;
    }
    open_etcd();
}

static void end(void)
{
    if (etcd != NULL) {
        etcd_free(etcd);
        uv_run(&loop, UV_RUN_DEFAULT);
    }
    etcd = NULL;
}

TestSuite(etcd, .init = begin, .fini = end, .timeout = 60);

/* ---- servers ---- */

static bool asks_for(const struct http_request *request, const char *path)
{
    return strstr(request->head, path) != NULL;
}

/* The part that all but the worst servers have. */
static bool tell_version(struct http_client *client, const struct http_request *request)
{
    bool asked = asks_for(request, "GET /version ");

    if (asked)
        http_reply(client, 200, version);
    return asked;
}

static void do_well(struct http_client *client, const struct http_request *request)
{
    if (!tell_version(client, request))
        http_reply(client, 200, GOOD);
}

static void drip(struct http_client *client, const struct http_request *request)
{
    if (!tell_version(client, request))
        http_reply_slowly(client, 200, GOOD);
}

static void say_nothing(struct http_client *client, const struct http_request *request)
{
    (void)client;
    ignored += asks_for(request, "POST /v3/kv/txn ");
}

static void flood(struct http_client *client, const struct http_request *request)
{
    (void)request;
    http_reply_endlessly(client);
}

static void hang_up(struct http_client *client, const struct http_request *request)
{
    if (!tell_version(client, request))
        http_hang_up(client);
}

static void know_no_path(struct http_client *client, const struct http_request *request)
{
    if (!tell_version(client, request))
        http_reply(client, 404, "404 page not found\n");
}

/* Each login brings another token, and only the last one is good. */
static void want_token(struct http_client *client, const struct http_request *request)
{
    char text[64];

    if (tell_version(client, request))
        return;
    if (asks_for(request, "POST /v3/auth/authenticate ")) {
        cr_assert_str_eq(request->body, "{\"name\":\"tally\",\"password\":\"secret\"}");
        snprintf(text, sizeof text, "{\"token\":\"t%u.\"}", ++logins);
        http_reply(client, 200, text);
        return;
    }
    snprintf(text, sizeof text, "Authorization: t%u.", logins);
    if (strstr(request->head, text) != NULL)
        http_reply(client, 200, GOOD);
    else
        http_reply(client, 401,
                   "{\"message\":\"etcdserver: invalid auth token\",\"code\":16}");
}

static void permit_nothing(struct http_client *client, const struct http_request *request)
{
    if (!tell_version(client, request))
        http_reply(client, 403,
                   "{\"message\":\"etcdserver: permission denied\",\"code\":7}");
}

static void want_password(struct http_client *client, const struct http_request *request)
{
    if (!tell_version(client, request))
        http_reply(client, 400,
                   "{\"message\":\"etcdserver: authentication failed\",\"code\":3}");
}

/* ---- answers ---- */

Test(etcd, an_answer_in_pieces_is_one_answer)
{
    serve(drip, NULL);
    expect(LIMIT_MS, KV_OK);
    cr_assert_gt(etcd_health(etcd).latency_us, 5000);
}

Test(etcd, connections_are_used_again)
{
    serve(do_well, NULL);
    for (int i = 0; i < 20; i++)
        expect(LIMIT_MS, KV_OK);
    cr_assert_eq(first.requests, 22); /* and the version, and figures */
    cr_assert_leq(first.connections, 2);
    cr_assert_str_eq(etcd_health(etcd).version, "3.4.23");
    cr_assert(etcd_health(etcd).reached);
}

/* As many VPNs drop them, and then no long answer ever comes. */
Test(etcd, no_large_packets_come_or_go)
{
    serve(do_well, NULL);
    expect(LIMIT_MS, KV_OK);
    cr_expect_leq(first.segment, TCP_MSS_LIMIT);
}

Test(etcd, requests_can_be_under_way_at_once)
{
    serve(drip, NULL);
    for (int i = 0; i < 20; i++)
        ask(LIMIT_MS);
    cr_assert_eq(answers[KV_OK], 0, "answered before the loop ran");
    uv_run(&loop, UV_RUN_DEFAULT);
    cr_assert_eq(answers[KV_OK], 20);
}

Test(etcd, a_request_that_is_too_large_is_answered_from_the_loop_and_not_sent)
{
    static struct kv_op ops[KV_OPS_MAX + 1];
    const struct kv_request request = {
        .txn = {.then = ops, .then_count = KV_OPS_MAX + 1}};

    serve(do_well, NULL);
    for (int i = 0; i < 3; i++)
        cr_assert_eq(etcd_send(etcd, &request, LIMIT_MS, count_answer, NULL), ERR_OK);
    cr_assert_eq(answers[KV_TOO_LARGE], 0);
    uv_run(&loop, UV_RUN_DEFAULT);
    cr_assert_eq(answers[KV_TOO_LARGE], 3);
    cr_assert_eq(first.requests, 0);
}

static void ask_again(void *arg, const struct kv_response *answer)
{
    unsigned *left = arg;

    count_answer(NULL, answer);
    if (--*left > 0)
        cr_assert_eq(etcd_send(etcd, &nothing, LIMIT_MS, ask_again, arg), ERR_OK);
}

Test(etcd, an_answer_can_lead_to_the_next_request)
{
    unsigned left = 10;

    serve(do_well, NULL);
    cr_assert_eq(etcd_send(etcd, &nothing, LIMIT_MS, ask_again, &left), ERR_OK);
    uv_run(&loop, UV_RUN_DEFAULT);
    cr_assert_eq(answers[KV_OK], 10);
}

/* ---- bad servers ---- */

Test(etcd,
     nobody_knows_what_became_of_a_request_that_is_late_and_the_next_endpoint_is_used)
{
    serve(say_nothing, do_well);
    expect(SHORT_MS, KV_UNKNOWN);
    expect_trouble(ETCD_ERR_TIMEOUT);
    cr_assert_not(etcd_health(etcd).reached);
    expect(LIMIT_MS, KV_OK);
    expect_trouble(ETCD_ERR_NONE);
    expect(LIMIT_MS, KV_OK);
    cr_assert_eq(ignored, 1);
    cr_assert_str_eq(etcd_health(etcd).endpoint, second.url);
}

Test(etcd, several_late_requests_move_on_by_one_endpoint)
{
    serve(say_nothing, do_well);
    for (int i = 0; i < 4; i++)
        ask(SHORT_MS);
    uv_run(&loop, UV_RUN_DEFAULT);
    cr_assert_eq(answers[KV_UNKNOWN], 4);
    cr_assert_str_eq(etcd_health(etcd).endpoint, second.url);
}

Test(etcd, an_endless_answer_is_cut_off)
{
    serve(flood, NULL);
    expect(30000, KV_UNKNOWN);
    cr_assert_not_null(strstr(etcd_health(etcd).message, "too large"));
}

Test(etcd, a_request_is_sent_once_even_if_a_connection_that_was_kept_breaks)
{
    unsigned before;

    serve(do_well, NULL);
    expect(LIMIT_MS, KV_OK);
    first.answer = hang_up;
    before = first.requests;
    expect(LIMIT_MS, KV_UNKNOWN);
    cr_assert_eq(first.requests, before + 1);
    expect_trouble(ETCD_ERR_BROKEN);
}

Test(etcd, a_dead_endpoint_surely_has_not_got_the_request)
{
    http_server_start(&first, &loop, do_well);
    http_server_start(&second, &loop, do_well);
    http_server_stop(&first);
    config.endpoints[0] = first.url;
    config.endpoints[1] = second.url;
    config.endpoint_count = 2;
    open_etcd();
    expect(LIMIT_MS, KV_REFUSED);
    expect_trouble(ETCD_ERR_REFUSED);
    expect(LIMIT_MS, KV_OK);
}

Test(etcd, a_gateway_that_is_off_is_told_from_an_old_etcd)
{
    serve(know_no_path, NULL);
    expect(LIMIT_MS, KV_REFUSED);
    expect_trouble(ETCD_ERR_GATEWAY);
    version = "{\"etcdserver\":\"3.3.25\"}";
    http_server_stop(&first);
    end();
    config.endpoint_count = 0;
    serve(know_no_path, NULL);
    expect(LIMIT_MS, KV_REFUSED);
    expect_trouble(ETCD_ERR_VERSION);
    expect(LIMIT_MS, KV_REFUSED);
    expect_trouble(ETCD_ERR_VERSION);
}

Test(etcd, a_version_that_loses_data_is_advised_against)
{
    version = "{\"etcdserver\":\"3.5.2\"}";
    serve(do_well, NULL);
    expect(LIMIT_MS, KV_OK);
    expect_trouble(ETCD_ERR_NONE);
    cr_assert_not_null(strstr(etcd_health(etcd).message, "3.5.6"));
}

Test(etcd, a_slow_look_up_of_a_name_does_not_stop_the_loop)
{
    uint64_t begun = clock_mono_ms();

    config.endpoints[0] = "http://slow.example:2379";
    config.endpoint_count = 1;
    open_etcd();
    expect(SHORT_MS, KV_REFUSED);
    cr_assert_lt(clock_mono_ms() - begun, NAMES_MS);
    expect_trouble(ETCD_ERR_TIMEOUT);
    expect(LIMIT_MS, KV_REFUSED);
    expect_trouble(ETCD_ERR_DNS);
}

/* ---- users ---- */

static void serve_users(http_answer *answer)
{
    config.user = "tally";
    config.password = "secret";
    serve(answer, NULL);
}

Test(etcd, a_token_is_fetched_once_and_again_when_it_is_refused)
{
    serve_users(want_token);
    expect(LIMIT_MS, KV_OK);
    expect(LIMIT_MS, KV_OK);
    cr_assert_eq(logins, 1);
    logins++;
    expect(LIMIT_MS, KV_REFUSED);
    expect_trouble(ETCD_ERR_NONE);
    expect(LIMIT_MS, KV_OK);
    cr_assert_eq(logins, 3);
}

Test(etcd, a_token_is_renewed_before_etcd_forgets_it)
{
    serve_users(want_token);
    expect(LIMIT_MS, KV_OK);
    later_ms += 100000;
    expect(LIMIT_MS, KV_OK);
    cr_assert_eq(logins, 1);
    later_ms += 200000;
    expect(LIMIT_MS, KV_OK);
    cr_assert_eq(logins, 2);
}

Test(etcd, a_wrong_password_is_told)
{
    serve_users(want_password);
    expect(LIMIT_MS, KV_REFUSED);
    expect_trouble(ETCD_ERR_PASSWORD);
}

Test(etcd, a_login_counts_towards_the_time_limit)
{
    serve_users(say_nothing);
    expect(SHORT_MS, KV_REFUSED);
    expect_trouble(ETCD_ERR_TIMEOUT);
}

Test(etcd, a_user_who_may_not_list_the_members_is_no_trouble)
{
    const struct kv_request members = {.kind = KV_MEMBERS};

    serve(permit_nothing, NULL);
    cr_assert_eq(etcd_send(etcd, &members, LIMIT_MS, count_answer, NULL), ERR_OK);
    uv_run(&loop, UV_RUN_DEFAULT);
    cr_assert_eq(answers[KV_REFUSED], 1);
    expect_trouble(ETCD_ERR_NONE);
    expect(LIMIT_MS, KV_REFUSED);
    expect_trouble(ETCD_ERR_PERMISSION);
}

/* ---- the end ---- */

Test(etcd, freeing_it_breaks_off_all_requests_without_a_word)
{
    serve(say_nothing, NULL);
    for (int i = 0; i < 3; i++)
        ask(LIMIT_MS);
    while (first.requests < 3 && uv_run(&loop, UV_RUN_ONCE) != 0)
        ;
    cr_assert_eq(first.requests, 3);
    ask(LIMIT_MS);
    end();
    for (int outcome = KV_OK; outcome <= KV_UNKNOWN; outcome++)
        cr_assert_eq(answers[outcome], 0);
}

Test(etcd, what_is_no_endpoint_is_refused)
{
    static const char *const bad[] = {
        "127.0.0.1:2379", "http://127.0.0.1", "http://a:2379/v3", "ftp://a:21",
        "http://:2379",   "http://a:b",       "http://u:p@a:2379"};

    config.endpoint_count = 1;
    for (size_t i = 0; i < sizeof bad / sizeof bad[0]; i++) {
        config.endpoints[0] = bad[i];
        cr_assert_eq(etcd_new(&config, &etcd), ERR_MALFORMED, "%s", bad[i]);
    }
}
