/* tests/unit/replica/state/test_programs.c: what programs are answered, when, and what happens to the counts of those who have gone. */
#include "replica/state/programs.h"

#include <criterion/criterion.h>
#include <string.h>

#include "common/base/clock.h"
#include "common/base/log.h"
#include "common/ipc/dial.h"
#include "replica/state/completion.h"
#include "tests/unit/node_folder.h"

enum { SOON_MS = 10000, AT_ONCE_MS = 1 };

static struct node_folder folder;
static struct control_about about = {.node_name = "one"};
static char path[96];
static struct programs *programs;
static struct dial program, other;

static struct node_time now(void)
{
    return (struct node_time){folder.now_ms, folder.now_ms};
}

static void dial_begin(struct dial *dial)
{
    cr_assert_eq(dial_init(dial, path, SP_REQ, CONTROL_REQUEST_MAX, CONTROL_REPLY_MAX),
                 ERR_OK);
}

static void begin(void)
{
    struct programs_config config = {.path = path,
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
    config.node = folder.node;
    cr_assert_eq(programs_open(&config, &programs), ERR_OK);
    dial_begin(&program);
    dial_begin(&other);
}

static void end(void)
{
    dial_free(&program);
    dial_free(&other);
    programs_close(programs);
    node_folder_stop(&folder);
    node_folder_remove(&folder);
}

TestSuite(programs, .init = begin, .fini = end);

static void send_from(struct dial *from, const char *text)
{
    const uint64_t end_ms = clock_mono_ms() + SOON_MS;

    cr_assert_eq(dial_connect(from, end_ms), ERR_OK);
    cr_assert_eq(dial_send(from, text, strlen(text), end_ms), ERR_OK);
}

static void send_request(const char *text)
{
    send_from(&program, text);
}

/* As the loop does, until the request has come: its connection takes a turn of its own. */
static void take(bool ready)
{
    for (int i = 0; i < 3; i++)
        cr_assert_eq(programs_receive(programs, ready, now()), ERR_OK);
}

static void expect_answer_to(struct dial *to, const char *expected)
{
    const uint8_t *bytes;
    size_t len;

    cr_assert_eq(dial_receive(to, &bytes, &len, clock_mono_ms() + SOON_MS), ERR_OK);
    cr_expect_eq(len, strlen(expected), "%.*s", (int)len, (const char *)bytes);
    cr_expect_arr_eq(bytes, expected, strlen(expected), "%.*s", (int)len,
                     (const char *)bytes);
}

static void expect_answer(const char *expected)
{
    expect_answer_to(&program, expected);
}

static void expect_no_answer(void)
{
    const uint8_t *bytes;
    size_t len;

    cr_expect_eq(dial_receive(&program, &bytes, &len, clock_mono_ms() + AT_ONCE_MS),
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

Test(programs, a_count_is_answered_once_it_is_durable_and_a_repeat_gets_its_number)
{
    send_request(COUNT("a"));
    take(true);
    expect_no_answer();
    cr_assert_eq(node_commit(folder.node, now()), ERR_OK);
    expect_answer("{\"number\":1,\"total\":1,\"status\":\"FINAL\"}");
    send_request(COUNT("b"));
    take(true);
    cr_assert_eq(node_commit(folder.node, now()), ERR_OK);
    expect_answer("{\"number\":2,\"total\":2,\"status\":\"FINAL\"}");
    send_request(COUNT("a"));
    take(true);
    expect_answer("{\"number\":1,\"total\":2,\"status\":\"FINAL\",\"repeat\":true}");
}

Test(programs, while_the_node_takes_no_counts_they_are_kept_and_others_answered)
{
    send_request(COUNT("a"));
    take(false);
    cr_expect(programs_has_queued(programs));
    send_from(&other, "{\"do\": \"counters\"}");
    take(false);
    expect_answer_to(&other, "{\"counters\":[],\"more\":false}");
    cr_assert_eq(programs_submit_queued(programs, now()), ERR_OK);
    cr_expect_not(programs_has_queued(programs));
    cr_assert_eq(node_commit(folder.node, now()), ERR_OK);
    expect_answer("{\"number\":1,\"total\":1,\"status\":\"FINAL\"}");
}

Test(programs, who_has_waited_long_enough_is_told_what_is_known)
{
    cr_expect_eq(programs_expire(programs, folder.now_ms), UINT64_MAX);
    send_request(COUNT("a"));
    take(false);
    cr_expect_eq(programs_expire(programs, folder.now_ms), folder.now_ms + 1000);
    folder.now_ms += 1000;
    cr_expect_eq(programs_expire(programs, folder.now_ms), UINT64_MAX);
    expect_answer(
        "{\"status\":\"UNAVAILABLE\",\"error\":\"nothing was counted: the node takes "
        "no counts now, and tallyctl status tells why; ask again\"}");
    cr_expect_not(programs_has_queued(programs));
    send_request(COUNT("a"));
    take(true);
    folder.now_ms += 1000;
    cr_expect_eq(programs_expire(programs, folder.now_ms), UINT64_MAX);
    expect_answer(
        "{\"status\":\"UNKNOWN\",\"error\":\"it cannot be told yet whether it was "
        "counted: ask again with the same id, which counts at most once\"}");
    cr_assert_eq(node_commit(folder.node, now()), ERR_OK);
    expect_no_answer();
    cr_expect_eq(total(), 1);
}

Test(programs, the_count_of_a_program_that_has_gone_is_counted)
{
    send_request(COUNT("a"));
    take(true);
    dial_close(&program);
    take(true);
    cr_assert_eq(node_commit(folder.node, now()), ERR_OK);
    cr_expect_eq(total(), 1);
    send_request(COUNT("a"));
    take(true);
    expect_answer("{\"number\":1,\"total\":1,\"status\":\"FINAL\",\"repeat\":true}");
}

Test(programs, a_socket_that_is_closed_meanwhile_loses_no_count)
{
    send_request(COUNT("a"));
    take(true);
    programs_close(programs);
    programs = NULL;
    cr_assert_eq(node_commit(folder.node, now()), ERR_OK);
    cr_expect_eq(total(), 1);
}
