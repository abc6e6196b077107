/* tests/unit/replica/state/test_api_clients.c: Tests the responses to API clients, their
 * timing, and what happens to the counts of a client that has disconnected. */
#include "replica/state/api_clients.h"

#include <criterion/criterion.h>
#include <string.h>

#include "common/base/clock.h"
#include "common/base/log.h"
#include "common/ipc/dial.h"
#include "replica/state/request_completion.h"
#include "tests/unit/node_folder.h"

enum { TIMEOUT_MS = 10000, SHORT_TIMEOUT_MS = 1 };

static struct node_folder folder;
static struct control_about about = {.node_name = "one"};
static char path[96];
static struct api_clients *programs;
static struct dial client, other_client;
static struct write_queue queue;
static bool node_ready, lacks_backlog;

static bool awaits_backlog(const void *arg, uint64_t now_ms)
{
    (void)arg;
    (void)now_ms;
    return lacks_backlog;
}

static bool is_ready(const void *arg, uint64_t now_ms)
{
    (void)arg;
    (void)now_ms;
    return node_ready;
}

static bool is_held(const void *arg, const struct id *id)
{
    (void)arg;
    (void)id;
    return false;
}

static struct node_time now(void)
{
    return (struct node_time){folder.now_ms, folder.now_ms};
}

static void init_client(struct dial *dial)
{
    cr_assert_eq(dial_init(dial, path, SP_REQ, CONTROL_REQUEST_MAX, CONTROL_REPLY_MAX),
                 ERR_OK);
}

static void set_up(void)
{
    struct api_clients_config config = {.path = path,
                                        .mode = 0600,
                                        .client_label = "a program",
                                        .max_clients = 4,
                                        .about = &about};

    log_init("test", LOG_LEVEL_NONE);
    node_folder_open(&folder);
    node_folder_stop(&folder);
    folder.config.reply = completion_deliver;
    node_folder_start(&folder);
    snprintf(path, sizeof path, "%s/socket", folder.path);
    queue = (struct write_queue){.node = folder.node,
                                 .is_ready = is_ready,
                                 .awaits_backlog = awaits_backlog,
                                 .is_held = is_held};
    config.queue = &queue;
    cr_assert_eq(api_clients_open(&config, &programs), ERR_OK);
    init_client(&client);
    init_client(&other_client);
}

static void tear_down(void)
{
    dial_free(&client);
    dial_free(&other_client);
    api_clients_close(programs);
    node_folder_stop(&folder);
    node_folder_remove(&folder);
}

TestSuite(programs, .init = set_up, .fini = tear_down);

static void send_from(struct dial *from, const char *text)
{
    const uint64_t deadline_ms = clock_mono_ms() + TIMEOUT_MS;

    cr_assert_eq(dial_connect(from, deadline_ms), ERR_OK);
    cr_assert_eq(dial_send(from, text, strlen(text), deadline_ms), ERR_OK);
}

static void send_request(const char *text)
{
    send_from(&client, text);
}

/* Runs enough event loop iterations to receive a request. Accepting the connection takes
 * an iteration of its own. */
static void run_loop(bool ready)
{
    node_ready = ready;
    for (int i = 0; i < 3; i++)
        cr_assert_eq(api_clients_receive(programs, now()), ERR_OK);
}

static void expect_response_to(struct dial *to, const char *expected)
{
    const uint8_t *bytes;
    size_t len;

    cr_assert_eq(dial_receive(to, &bytes, &len, clock_mono_ms() + TIMEOUT_MS), ERR_OK);
    cr_expect_eq(len, strlen(expected), "%.*s", (int)len, (const char *)bytes);
    cr_expect_arr_eq(bytes, expected, strlen(expected), "%.*s", (int)len,
                     (const char *)bytes);
}

static void expect_response(const char *expected)
{
    expect_response_to(&client, expected);
}

static void expect_no_response(void)
{
    const uint8_t *bytes;
    size_t len;

    cr_expect_eq(dial_receive(&client, &bytes, &len, clock_mono_ms() + SHORT_TIMEOUT_MS),
                 ERR_AGAIN);
}

static int64_t total(void)
{
    struct msg_request request = {.verb = VERB_GET, .name_len = 4, .name = "hits"};
    struct msg_response response;

    node_get(folder.node, &request, &response);
    return response.total;
}

#define COUNT(id) \
    "{\"do\": \"count\", \"counter\": \"hits\", \"wait\": 1000, \"id\": \"" id "\"}"

Test(programs, a_count_completes_once_durable_and_a_retry_returns_the_original_number)
{
    send_request(COUNT("a"));
    run_loop(true);
    expect_no_response();
    cr_assert_eq(node_commit(folder.node, now()), ERR_OK);
    expect_response("{\"number\":1,\"total\":1,\"status\":\"FINAL\"}");
    send_request(COUNT("b"));
    run_loop(true);
    cr_assert_eq(node_commit(folder.node, now()), ERR_OK);
    expect_response("{\"number\":2,\"total\":2,\"status\":\"FINAL\"}");
    send_request(COUNT("a"));
    run_loop(true);
    expect_response("{\"number\":1,\"total\":2,\"status\":\"FINAL\",\"repeat\":true}");
}

/* Returns how many of two counts share a commit if another client's request separates them. */
static int64_t counts_in_batch_around(const char *request)
{
    static unsigned sequence;
    const int64_t before = total();
    char count[128];
    int64_t counted;

    for (int i = 0; i < 2; i++) {
        snprintf(count, sizeof count, COUNT("%u"), ++sequence);
        send_request(count);
    }
    send_from(&other_client, request);
    cr_assert_eq(api_clients_receive(programs, now()), ERR_OK);
    cr_assert_eq(node_commit(folder.node, now()), ERR_OK);
    counted = total() - before;
    run_loop(true);
    cr_assert_eq(node_commit(folder.node, now()), ERR_OK);
    return counted;
}

Test(programs, only_a_slow_request_ends_the_batch)
{
    node_ready = true;
    cr_expect_eq(counts_in_batch_around("{\"do\": \"recall\", \"name\": \"n\"}"), 2);
    cr_expect_eq(counts_in_batch_around("{\"do\": \"get\", \"name\": \"hits\"}"), 2);
    cr_expect_eq(counts_in_batch_around("{\"do\": \"invalid\"}"), 2);
    cr_expect_lt(counts_in_batch_around("{\"do\": \"counters\"}"), 2);
    /* The error suggests a similar name, which takes a scan. */
    cr_expect_lt(counts_in_batch_around("{\"do\": \"get\", \"name\": \"hit\"}"), 2);
}

Test(programs, counts_are_queued_while_the_node_is_not_ready_but_reads_are_served)
{
    send_request(COUNT("a"));
    run_loop(false);
    cr_expect_not(write_queue_is_empty(&queue));
    send_from(&other_client, "{\"do\": \"counters\"}");
    run_loop(false);
    expect_response_to(&other_client, "{\"counters\":[],\"more\":false}");
    node_ready = true;
    cr_assert_eq(write_queue_drain(&queue, now()), ERR_OK);
    cr_expect(write_queue_is_empty(&queue));
    cr_assert_eq(node_commit(folder.node, now()), ERR_OK);
    expect_response("{\"number\":1,\"total\":1,\"status\":\"FINAL\"}");
}

Test(programs, a_read_awaits_the_backlog_and_delays_only_its_own_connection)
{
    lacks_backlog = true;
    send_request("{\"do\": \"counters\"}");
    send_request(COUNT("a"));
    run_loop(true);
    send_from(&other_client, COUNT("b"));
    run_loop(true);
    cr_assert_eq(write_queue_drain(&queue, now()), ERR_OK);
    cr_assert_eq(node_commit(folder.node, now()), ERR_OK);
    expect_response_to(&other_client, "{\"number\":1,\"total\":1,\"status\":\"FINAL\"}");
    cr_expect_eq(total(), 1);
    lacks_backlog = false;
    cr_assert_eq(write_queue_drain(&queue, now()), ERR_OK);
    cr_assert_eq(node_commit(folder.node, now()), ERR_OK);
    cr_expect_eq(total(), 2);
}

Test(programs, a_deferred_read_does_not_wait_until_the_node_accepts_writes)
{
    lacks_backlog = true;
    send_request("{\"do\": \"counters\"}");
    run_loop(false);
    expect_no_response();
    lacks_backlog = false;
    cr_assert_eq(write_queue_drain(&queue, now()), ERR_OK);
    expect_response("{\"counters\":[],\"more\":false}");
}

Test(programs, a_read_over_http_does_not_wait_for_the_writes_of_other_http_clients)
{
    static struct conf_tokens tokens = {
        .count = 1,
        .token = {{.end = 1}},
        .grant = {{.is_prefix = true, .right = CONF_RIGHT_COUNT}}};
    const struct api_clients_config config = {.path = path,
                                              .mode = 0600,
                                              .client_label = "the HTTP API process",
                                              .max_clients = 1,
                                              .queue = &queue,
                                              .about = &about,
                                              .tokens = &tokens};

    conf_token_hash("secret", tokens.token[0].hash);
    api_clients_close(programs);
    cr_assert_eq(api_clients_open(&config, &programs), ERR_OK);
    send_request("{\"do\": \"count\", \"counter\": \"hits\", \"id\": \"a\", "
                 "\"token\": \"secret\"}");
    run_loop(false);
    cr_expect_not(write_queue_is_empty(&queue));
    send_request("{\"do\": \"counters\", \"token\": \"secret\"}");
    run_loop(false);
    expect_response("{\"counters\":[],\"more\":false}");
}

Test(programs, a_timeout_gives_unavailable_if_queued_and_unknown_if_submitted)
{
    cr_expect_eq(write_queue_expire(&queue, folder.now_ms), UINT64_MAX);
    send_request(COUNT("a"));
    run_loop(false);
    cr_expect_eq(write_queue_expire(&queue, folder.now_ms), folder.now_ms + 1000);
    folder.now_ms += 1000;
    cr_expect_eq(write_queue_expire(&queue, folder.now_ms), UINT64_MAX);
    expect_response(
        "{\"status\":\"UNAVAILABLE\",\"error\":\"nothing was counted: the state process did not accept the request in time; try again\",\"type\":\"unavailable\"}");
    cr_expect(write_queue_is_empty(&queue));
    send_request(COUNT("a"));
    run_loop(true);
    folder.now_ms += 1000;
    cr_expect_eq(write_queue_expire(&queue, folder.now_ms), UINT64_MAX);
    expect_response(
        "{\"status\":\"UNKNOWN\",\"error\":\"it is not yet known whether this was counted: retry with the same id, which counts at most once\",\"type\":\"unknown_outcome\"}");
    cr_assert_eq(node_commit(folder.node, now()), ERR_OK);
    expect_no_response();
    cr_expect_eq(total(), 1);
}

Test(programs, a_count_is_committed_even_if_its_client_disconnects)
{
    send_request(COUNT("a"));
    run_loop(true);
    dial_close(&client);
    run_loop(true);
    cr_assert_eq(node_commit(folder.node, now()), ERR_OK);
    cr_expect_eq(total(), 1);
    send_request(COUNT("a"));
    run_loop(true);
    expect_response("{\"number\":1,\"total\":1,\"status\":\"FINAL\",\"repeat\":true}");
}

Test(programs, closing_the_socket_loses_no_submitted_count)
{
    send_request(COUNT("a"));
    run_loop(true);
    api_clients_close(programs);
    programs = NULL;
    cr_assert_eq(node_commit(folder.node, now()), ERR_OK);
    cr_expect_eq(total(), 1);
}

Test(programs, closing_the_socket_drops_its_queued_requests)
{
    send_request(COUNT("a"));
    send_request("{\"do\": \"counters\"}");
    run_loop(false);
    cr_assert_not(write_queue_is_empty(&queue));
    api_clients_close(programs);
    programs = NULL;
    cr_expect(write_queue_is_empty(&queue));
}

Test(programs, a_read_is_served_once_the_queued_write_before_it_has_timed_out)
{
    send_request(COUNT("a"));
    send_request("{\"do\": \"counters\"}");
    run_loop(false);
    cr_assert_eq(write_queue_drain(&queue, now()), ERR_OK);
    expect_no_response();
    write_queue_expire(&queue, folder.now_ms + 1000);
    cr_assert_eq(write_queue_drain(&queue, now()), ERR_OK);
    /* The client discards responses to all but its latest request. */
    expect_response("{\"counters\":[],\"more\":false}");
}

Test(programs, a_read_commits_only_the_writes_that_it_must_see)
{
    send_request(COUNT("a"));
    send_request("{\"do\": \"recall\", \"name\": \"n\"}");
    run_loop(true);
    send_from(&other_client, "{\"do\": \"counters\"}");
    run_loop(true);
    expect_response_to(&other_client, "{\"counters\":[],\"more\":false}");
    send_request("{\"do\": \"get\", \"name\": \"hits\"}");
    run_loop(true);
    expect_response("{\"name\":\"hits\",\"total\":1}");
}

Test(programs, the_limit_on_waiting_writes_does_not_refuse_a_read)
{
    for (int i = 0; i < API_CLIENTS_COUNTS_MAX; i++) {
        send_request(COUNT("a"));
        run_loop(false);
    }
    lacks_backlog = true;
    send_from(&other_client, "{\"do\": \"counters\"}");
    run_loop(false);
    lacks_backlog = false;
    cr_assert_eq(write_queue_drain(&queue, now()), ERR_OK);
    expect_response_to(&other_client, "{\"counters\":[],\"more\":false}");
}
