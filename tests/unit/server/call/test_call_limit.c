/* limit, free and dialplan: what Asterisk is told so that a call keeps its places, also where Asterisk does not do what it usually does.
 * tests/asterisk/test_limit_calls.py has the usual with a real one. */
#include <criterion/criterion.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>

#include "server/call/call.h"
#include "tests/unit/scripts.h"

#define MARK "01000000000000000000000000000000/77"

static struct script_table *table;
static struct call *call;
static struct call_todo todo;
static const struct call_limits limits = {.command_ms = 1000,
                                          .answer_ms = 10000,
                                          .greeting_bytes = 65536,
                                          .node_name = "node1",
                                          .node_mark = "0a0b0c0d",
                                          .default_script = "hits"};

static void end(void)
{
    call_free(call);
    script_table_free(table);
    call = NULL;
    table = NULL;
}
TestSuite(call_place, .fini = end);

static void receive(const char *text)
{
    call_received(call, text, strlen(text), 0, &todo);
}

/* The command begins so. */
static void exchange(const char *command, const char *response)
{
    cr_assert_eq(todo.what, CALL_SEND, "%d instead of sending %s", todo.what, command);
    cr_assert(todo.len >= strlen(command) &&
                  memcmp(todo.bytes, command, strlen(command)) == 0,
              "%.*s instead of %s", (int)todo.len, todo.bytes, command);
    receive(response);
}

/* where: what Asterisk says of the call. */
static void begin(const char *channel, const char *where)
{
    char text[512];

    end();
    table = compiled("");
    call = call_new(table, &limits);
    snprintf(
        text, sizeof text,
        "agi_network: yes\nagi_network_script: limit\nagi_channel: %s\nagi_threadid: 77\nagi_arg_1: trunk=30\n\n",
        channel);
    receive(text);
    snprintf(text, sizeof text, "200 result=1 (%s)\n", where);
    exchange("GET FULL VARIABLE \"${TALLY_PLACES_0a0b0c0d}|", text);
}

static void answer(enum status status)
{
    cr_assert_eq(todo.what, CALL_REQUEST);
    cr_assert_eq(todo.request->max, 30);
    call_answered(call,
                  &(struct msg_response){.id = {{1}}, .status = status, .number = 7}, 0,
                  &todo);
    for (int i = 0; i < 4; i++)
        exchange("SET VARIABLE TALLY_", "200 result=1\n");
}

/* Up to where Asterisk is asked where the call stands. */
static void get_a_place(void)
{
    begin("PJSIP/a-1", "|||||||");
    answer(STATUS_FINAL);
    exchange("SET VARIABLE TALLY_PLACES_0a0b0c0d \"" MARK "\"\n", "200 result=1\n");
}

static void come_to_gosub(void)
{
    get_a_place();
    exchange("GET FULL VARIABLE \"${PRIORITY}", "200 result=1 (3||out|0123)\n");
    exchange("SET PRIORITY 2000000000\n", "200 result=0\n");
}

static void expect_it_goes_on_without_places(void)
{
    exchange("SET VARIABLE TALLY_STATUS ERROR\n", "200 result=1\n");
    exchange("SET VARIABLE TALLY_ERROR \"the call goes on without its places: ",
             "200 result=1\n");
    exchange("SET VARIABLE TALLY_PLACES_0a0b0c0d \"\"\n", "200 result=1\n");
    cr_expect_eq(todo.what, CALL_CLOSE);
}

Test(call_place,
     the_connection_waits_without_a_limit_and_trying_is_not_the_end_of_the_call)
{
    come_to_gosub();
    cr_expect_eq(todo.ms, UINT_MAX);
    exchange("GOSUB out 0123 4\n", "100 result=0 Trying...\n");
    cr_expect_eq(todo.what, CALL_READ);
    receive("200 result=0 Gosub complete (abnormal exit)\n");
    exchange("HANGUP\n", "200 result=1\n");
    cr_expect_eq(todo.what, CALL_CLOSE);
}

Test(call_place, without_a_place_the_dialplan_goes_on_by_itself)
{
    static const enum status none[] = {STATUS_DENIED, STATUS_UNAVAILABLE, STATUS_UNKNOWN,
                                       STATUS_ERROR};

    for (size_t i = 0; i < sizeof none / sizeof *none; i++) {
        begin("PJSIP/a-1", "|||||||");
        answer(none[i]);
        cr_expect_eq(todo.what, CALL_CLOSE, "%zu", i);
    }
}

Test(call_place,
     a_call_joins_its_own_connection_and_not_one_whose_variable_it_got_by_a_transfer)
{
    begin("PJSIP/a-1", MARK "|||||||");
    cr_expect_eq(todo.request->id.byte[0], 1);
    answer(STATUS_FINAL);
    cr_expect_eq(todo.what, CALL_CLOSE);
    begin("PJSIP/a-1", "01000000000000000000000000000000/78|||||||");
    cr_expect(id_is_zero(&todo.request->id));
}

Test(call_place, it_is_refused_only_where_no_dialplan_can_go_on)
{
    static const struct {
        const char *channel, *where, *why;
    } cases[] = {
        {"PJSIP/a-1", "|1||||||", "Macro()"},
        {"PJSIP/a-1", "|0||||||", NULL},
        {"PJSIP/a-1", "||2||1|||", "Dial() runs"},
        {"PJSIP/a-1", "||2||5|1||", "Dial() runs"},
        {"Local/a@b-1;1", "||2||1|||", "Dial() runs"},
        {"Local/a@b-1;2", "||2||1|||", NULL},
        {"PJSIP/a-1", "||2|A|1|||", NULL}, /* It has dialled, or was transferred. */
        {"PJSIP/a-1", "||2||3|||", NULL},
        {"PJSIP/a-1", "||2|||||", NULL},
        {"PJSIP/a-1", "||||1|||", NULL},
    };

    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        const char *why = cases[i].why;

        begin(cases[i].channel, cases[i].where);
        cr_assert_eq(todo.what, why != NULL ? CALL_SEND : CALL_REQUEST, "%zu", i);
        cr_expect(why == NULL || memmem(todo.bytes, todo.len, why, strlen(why)) != NULL,
                  "%zu", i);
    }
}

Test(call_place, an_extension_that_a_subroutine_returns_to_cannot_choose_the_priority)
{
    get_a_place();
    exchange("GET FULL VARIABLE \"${PRIORITY}", "200 result=1 (3||out|0123,7)\n");
    expect_it_goes_on_without_places();
}

Test(call_place, a_step_does_not_take_the_arguments_that_were_read_for_another_verb)
{
    table = compiled("[script s]\nstep = count\nstep = limit\non-error = recall\n");
    call = call_new(table, &limits);
    receive("agi_network: yes\nagi_network_script: s\nagi_arg_1: trunk=30\n\n");
    cr_assert_eq(todo.what, CALL_REQUEST);
    call_answered(call, &(struct msg_response){.status = STATUS_UNAVAILABLE}, 0, &todo);
    for (int i = 0; i < 5 && todo.what == CALL_SEND; i++)
        receive("200 result=1\n");
    cr_expect_eq(todo.what, CALL_CLOSE);
}

Test(call_place, an_asterisk_without_gosub_gets_its_priority_back)
{
    come_to_gosub();
    exchange("GOSUB", "510 Invalid or unknown command\n");
    cr_expect_not_null(strstr(todo.why, "load app_stack.so"));
    exchange("SET PRIORITY 4\n", "200 result=0\n");
    expect_it_goes_on_without_places();
}

Test(call_place, arguments_that_no_command_can_carry_leave_the_call_where_it_is)
{
    char text[4096];

    get_a_place();
    exchange("GET FULL VARIABLE \"${PRIORITY}", "200 result=1 (3|2|out|s)\n");
    snprintf(text, sizeof text, "200 result=1 (%03000d,b)\n", 0);
    exchange("GET FULL VARIABLE \"${ARG1},${ARG2}\"\n", text);
    cr_expect_not_null(strstr(todo.why, "too long"));
    expect_it_goes_on_without_places();
}

Test(call_place, a_return_without_a_subroutine_hangs_up_as_in_asterisk)
{
    come_to_gosub();
    exchange("GOSUB", "200 result=0 Gosub complete\n");
    exchange("GET FULL VARIABLE \"${STACK_PEEK", "200 result=1 (|)\n");
    exchange("HANGUP\n", "200 result=1\n");
}

Test(call_place,
     the_end_of_a_subroutine_that_an_application_runs_ends_the_places_and_not_the_call)
{
    come_to_gosub();
    exchange("GOSUB", "200 result=0 Gosub complete\n");
    exchange("GET FULL VARIABLE \"${STACK_PEEK", "200 result=1 (1|a|b)\n");
    exchange("EXEC Return \"a|b\"\n", "200 result=-1\n");
    exchange("GET FULL VARIABLE \"${PRIORITY}", "200 result=1 (1||phones|201)\n");
    cr_expect_not_null(strstr(todo.why, "a subroutine that an application runs"));
    exchange("SET PRIORITY 2000000000\n", "200 result=0\n");
    expect_it_goes_on_without_places();
}
