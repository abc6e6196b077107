/* tests/unit/server/call/test_call_note.c: Tests the recall, remember and forget steps:
 * the requests that dialplan and script arguments produce, and the variables that are set
 * in Asterisk. */
#include <criterion/criterion.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "server/call/call.h"
#include "tests/unit/scripts.h"

static struct script_table *table;
static struct call *call;
static struct call_todo todo;
static const struct call_limits limits = {.command_ms = 1000,
                                          .answer_ms = 10000,
                                          .greeting_bytes = 65536,
                                          .node_name = "node1",
                                          .default_script = "hits"};
static const int64_t now = 1795407734; /* 2026-11-23 04:22:14 UTC */

static void receive(const char *text)
{
    call_received(call, text, strlen(text), now, &todo);
}

/* Starts a call with the given URL path, NULL-terminated AGI() arguments and caller ID.
 * `scripts` is the text of any [script] sections. */
static void start_call(const char *scripts, const char *path,
                       const char *const *arguments, const char *callerid)
{
    char text[2048];
    int len = snprintf(text, sizeof text,
                       "agi_network: yes\nagi_network_script: %s\nagi_uniqueid: 17.1\n"
                       "agi_callerid: %s\nagi_calleridname: Smith, John\n",
                       path, callerid);

    call_free(call);
    script_table_free(table);
    setenv("TZ", "UTC", 1);
    table = compiled(scripts);
    call = call_new(table, &limits);
    for (int i = 0; arguments[i] != NULL; i++)
        len += snprintf(text + len, sizeof text - (size_t)len, "agi_arg_%d: %s\n", i + 1,
                        arguments[i]);
    snprintf(text + len, sizeof text - (size_t)len, "\n");
    receive(text);
}
#define START(path, ...) \
    start_call("", path, (const char *const[]){__VA_ARGS__, NULL}, "+49 30 1234567")

static void tear_down(void)
{
    call_free(call);
    script_table_free(table);
    call = NULL;
    table = NULL;
}
TestSuite(call_note, .fini = tear_down);

static void assert_text(const struct msg_text *text, const char *expected)
{
    cr_assert_eq(text->len, strlen(expected), "%.*s instead of %s", text->len,
                 text->bytes, expected);
    cr_assert_arr_eq(text->bytes, expected, text->len);
}

static void assert_request(enum verb verb, const char *name, const char *of)
{
    cr_assert_eq(todo.what, CALL_REQUEST, "%.*s", (int)todo.len, todo.bytes);
    cr_assert_eq(todo.request->verb, verb);
    cr_assert_eq(todo.request->name_len, strlen(name));
    cr_assert_arr_eq(todo.request->name, name, strlen(name));
    assert_text(&todo.request->of, of);
}

static void respond(enum status status, const char *stored)
{
    const struct msg_response response = {
        .id = {{1}}, .status = status, .text = {stored, (uint8_t)strlen(stored)}};

    call_answered(call, &response, now, &todo);
}

static void assert_sends(const char *line)
{
    cr_assert_eq(todo.what, CALL_SEND, "%d instead of sending %s", todo.what, line);
    cr_assert(todo.len == strlen(line) && memcmp(todo.bytes, line, todo.len) == 0,
              "%.*s instead of %s", (int)todo.len, todo.bytes, line);
    receive("200 result=1\n");
}

static void assert_status_variables(const char *status, const char *error)
{
    const bool success =
        strcmp(status, "FINAL") == 0 || strcmp(status, "PROVISIONAL") == 0;
    char line[512], set_status[64];

    snprintf(set_status, sizeof set_status, "SET VARIABLE TALLY_STATUS \"%s\"\n", status);
    if (!success)
        assert_sends(set_status);
    assert_sends("SET VARIABLE TALLY_NODE \"node1\"\n");
    snprintf(line, sizeof line, "SET VARIABLE TALLY_ERROR \"%s\"\n", error);
    assert_sends(line);
    if (success)
        assert_sends(set_status);
}

/* Checks that no request is submitted, that `reason` is printed on the Asterisk console,
 * and that TALLY_STATUS is set to ERROR. */
static void assert_refused(const char *reason)
{
    cr_assert_eq(todo.what, CALL_SEND);
    cr_assert(todo.len > 7 && memcmp(todo.bytes, "VERBOSE", 7) == 0);
    cr_assert_not_null(memmem(todo.bytes, todo.len, reason, strlen(reason)),
                       "%.*s instead of %s", (int)todo.len, todo.bytes, reason);
    receive("200 result=1\n");
    assert_sends("SET VARIABLE TALLY_STATUS \"ERROR\"\n");
}

Test(call_note, recall_sets_the_variable_named_after_the_note)
{
    START("recall", "agent", "of=agi_callerid");
    assert_request(VERB_RECALL, "agent", "+49 30 1234567");
    respond(STATUS_FINAL, "PJSIP/201 \"x\"");
    assert_sends("SET VARIABLE agent \"PJSIP/201 \\\"x\\\"\"\n");
    assert_status_variables("FINAL", "");
    cr_expect_eq(todo.what, CALL_CLOSE);
}

Test(call_note, several_notes_are_recalled_in_sequence)
{
    START("recall", "room", "floor", "of=8001", "default=none");
    assert_request(VERB_RECALL, "room", "8001");
    respond(STATUS_FINAL, "12");
    assert_sends("SET VARIABLE room \"12\"\n");
    assert_request(VERB_RECALL, "floor", "8001");
    respond(STATUS_FINAL, "");
    assert_sends("SET VARIABLE floor \"none\"\n");
    assert_status_variables("FINAL", "");
}

Test(call_note, all_options_of_remember_reach_the_state_process)
{
    START("remember", "voucher-%Y=used", "of=4711", "if=", "for=30d");
    assert_request(VERB_REMEMBER, "voucher-2026", "4711");
    assert_text(&todo.request->text, "used");
    cr_expect(todo.request->compares && todo.request->old.len == 0);
    cr_expect_eq(todo.request->for_ms, UINT64_C(30) * 24 * 3600 * 1000);
    respond(STATUS_DENIED, "new");
    assert_sends("SET VARIABLE voucher-2026 \"new\"\n");
    assert_status_variables("DENIED", "voucher-2026 is 'new', not unset");
}

Test(call_note, a_value_may_name_an_agi_variable)
{
    START("remember", "last=agi_callerid");
    assert_request(VERB_REMEMBER, "last", "");
    assert_text(&todo.request->text, "+49 30 1234567");
}

Test(call_note, on_a_timeout_a_write_is_unknown_and_a_read_returns_the_default)
{
    START("remember", "agent=201");
    call_timeout(call, 0, now, &todo);
    assert_status_variables("UNKNOWN", "it is not known whether this was written");
    START("recall", "agent", "default=100");
    call_timeout(call, 0, now, &todo);
    assert_sends("SET VARIABLE agent \"100\"\n");
    assert_sends("SET VARIABLE TALLY_STATUS \"UNAVAILABLE\"\n");
}

Test(call_note, an_anonymous_caller_has_no_notes)
{
    static const char *const hidden[] = {"anonymous", "", "0000000000"};

    for (size_t i = 0; i < sizeof hidden / sizeof *hidden; i++) {
        start_call("", "recall",
                   (const char *const[]){"agent", "of=agi_callerid", "default=x", NULL},
                   hidden[i]);
        assert_sends("SET VARIABLE agent \"x\"\n");
        assert_status_variables("FINAL", "");
        start_call("", "remember",
                   (const char *const[]){"agent=1", "of=agi_callerid", NULL}, hidden[i]);
        assert_sends("SET VARIABLE agent \"\"\n");
        assert_sends("SET VARIABLE TALLY_STATUS \"ERROR\"\n");
    }
}

Test(call_note, an_invalid_argument_is_rejected_without_a_request)
{
    static const struct {
        const char *path, *argument[3], *why;
    } cases[] = {
        {"remember", {"agent=201", "fro=24h"}, "unexpected argument 'fro=24h'"},
        {"remember", {"agent=201", "room=5"}, "unexpected argument 'room=5'"},
        {"remember", {"agent"}, "unexpected argument 'agent'"},
        {"remember", {"agent=201", "for=soon"}, "for=soon: expected a duration"},
        {"remember", {"agent=agi_calerid"}, "did you mean agi_callerid?"},
        {"recall", {"agent", "if=5"}, "unexpected argument 'if=5'"},
        {"recall", {"agent", "of=uniqueid"}, "this is the same for all callers"},
        {"remember/agent", {"room=5"}, "unexpected argument 'agent'"},
        {"recall", {""}, "missing note name"},
        {"recall", {"a b"}, "expected a note name"},
        {"recall", {"EXTEN"}, "this is a read-only Asterisk variable"},
        {"recall", {"TALLY_STATUS"}, "this name is reserved for Tally's variables"},
        {"forget", {"if"}, "this is an option"},
    };

    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        start_call("", cases[i].path, cases[i].argument, "1234");
        assert_refused(cases[i].why);
    }
}

/* Asterisk splits the caller's name "Smith, John" at the comma when ${CALLERID(name)} is
 * passed to AGI(), so it arrives as two arguments. */
Test(call_note, a_caller_name_cannot_inject_an_argument)
{
    START("remember", "name=Smith", " John");
    cr_assert_not_null(memmem(todo.bytes, todo.len, "may be part of the caller", 25));
    receive("200 result=1\n");
    assert_sends("SET VARIABLE TALLY_STATUS \"DENIED\"\n");
}

Test(call_note, a_script_can_use_a_recalled_note_in_later_steps)
{
    static const char script[] = "[script s]\n"
                                 "step = recall agent of=${callerid} default=none\n"
                                 "step = verbose \"agent ${note.agent}\"\n"
                                 "step = remember last-${arg1}=${callerid} for=24h\n";

    start_call(script, "s", (const char *const[]){"7", NULL}, "030123456");
    assert_request(VERB_RECALL, "agent", "030123456");
    respond(STATUS_PROVISIONAL, "201");
    assert_sends("SET VARIABLE agent \"201\"\n");
    assert_sends("VERBOSE \"agent 201\" 1\n");
    assert_request(VERB_REMEMBER, "last-7", "");
    assert_text(&todo.request->text, "030123456");
    respond(STATUS_PROVISIONAL, "030123456");
    assert_sends("SET VARIABLE last-7 \"030123456\"\n");
    cr_expect_eq(todo.what, CALL_CLOSE);
    cr_expect_eq(todo.end, CALL_END_DONE);
}

Test(call_note, on_error_steps_run_if_the_note_was_not_written)
{
    start_call("[script s]\nstep = remember voucher=used if=new\nstep = verbose good\n"
               "on-error = verbose bad\n",
               "s", (const char *const[]){NULL}, "1");
    respond(STATUS_DENIED, "used");
    assert_sends("SET VARIABLE voucher \"used\"\n");
    assert_sends("VERBOSE bad 1\n");
}

Test(call_note, recall_preserves_the_number_of_the_last_count)
{
    const struct msg_response counted = {
        .id = {{1}}, .status = STATUS_FINAL, .number = 42, .total = 42};

    start_call(
        "[script s]\nstep = count\nstep = recall agent\nstep = verbose \"${number}\"\n",
        "s", (const char *const[]){NULL}, "1");
    call_answered(call, &counted, now, &todo);
    respond(STATUS_FINAL, "");
    assert_sends("SET VARIABLE agent \"\"\n");
    assert_sends("VERBOSE \"42\" 1\n");
}

Test(call_note, script_errors_are_detected_at_compile_time)
{
    static const struct {
        const char *step, *why;
    } cases[] = {
        {"remember agent", "expected NAME=VALUE, such as agent=201"},
        {"remember a=1 b=2", "too many words: expected remember [NOTE=VALUE]"},
        {"recall agent for=24h", "a note name may contain only letters, digits"},
        {"recall EXTEN", "this is a read-only Asterisk variable"},
        {"remember a=1 for=1y",
         "for=1y: expected a duration: a whole number and one unit, such as 90m, 24h or 30d"},
        {"verbose ${note.agent}", "no earlier step names this note"},
    };

    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        struct script_table *none = NULL;
        struct conf_error error = {""};
        char text[256];

        snprintf(text, sizeof text, "[script s]\nstep = %s\n", cases[i].step);
        cr_assert_eq(compile_text(text, &none, &error), ERR_MALFORMED, "%s",
                     cases[i].step);
        cr_expect_not_null(strstr(error.text, cases[i].why), "%s", error.text);
    }
}
