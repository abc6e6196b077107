/* tests/unit/server/agi_relay/test_greeting_from_agi_env.c: Tests the FastAGI greeting that tally-agi
 * sends to a node when it relays a call from Asterisk's pipes. */
#include <criterion/criterion.h>
#include <string.h>

#include "common/agi/agi.h"
#include "server/agi_relay/greeting_from_agi_env.h"

static const char from_asterisk[] = "agi_request: tally-agi\n"
                                    "agi_channel: SIP/a-1\n"
                                    "agi_calleridname: Bo\n"
                                    "agi_threadid: 7\n"
                                    "agi_arg_1: hits\n"
                                    "agi_arg_2: tag=1\n"
                                    "\n";

static void build_greeting(const char *text, char *const *argv, size_t count, char *out,
                           size_t size)
{
    const struct greeting_args args = {argv, count, "192.0.2.7:4573"};
    size_t len = greeting_end(text, strlen(text));

    cr_assert_leq(greeting_size(len, &args), size);
    out[greeting_write(text, len, &args, out)] = '\0';
}

Test(greeting, the_environment_ends_at_the_first_empty_line)
{
    size_t len = strlen(from_asterisk);

    cr_assert_eq(greeting_end(from_asterisk, len), len);
    cr_assert_eq(greeting_end(from_asterisk, len - 1), 0);
}

Test(greeting, the_script_becomes_the_url_path_and_the_arguments_are_renumbered)
{
    char *argv[] = {"hits", "tag=1", ""}, out[1024];

    build_greeting(from_asterisk, argv, 3, out, sizeof out);
    cr_assert_str_eq(out, "agi_network: yes\n"
                          "agi_network_script: hits\n"
                          "agi_request: agi://192.0.2.7:4573/hits\n"
                          "agi_channel: SIP/a-1\n"
                          "agi_calleridname: Bo\n"
                          "agi_threadid: 7\n"
                          "agi_arg_1: tag=1\n"
                          "agi_arg_2: \n"
                          "\n");
}

Test(greeting, a_node_parses_it_like_a_native_fastagi_greeting)
{
    char *argv[] = {"/count", "tickets"}, out[1024];
    size_t scanned = 0, used;
    struct agi_env env;

    build_greeting(from_asterisk, argv, 2, out, sizeof out);
    cr_assert_eq(agi_env_parse(out, strlen(out), &scanned, &env, &used), ERR_OK);
    cr_assert_eq(used, strlen(out));
    cr_assert_not(env.forged);
    cr_assert_eq(env.args, 1);
    cr_assert_eq(strncmp(env.value[AGI_NETWORK_SCRIPT].at, "count\n", 6), 0);
}

Test(greeting, without_a_script_there_is_no_path)
{
    char out[1024];

    build_greeting(from_asterisk, NULL, 0, out, sizeof out);
    cr_assert_null(strstr(out, "agi_network_script"));
    cr_assert_null(strstr(out, "agi_arg_"));
}

Test(greeting, a_caller_name_cannot_forge_the_script_or_an_argument)
{
    char *argv[] = {"count", "a\nagi_arg_2: by=9"}, out[1024];

    build_greeting(
        "agi_request: tally-agi\nagi_calleridname: x\nagi_network_script: vote\n"
        "agi_arg_1: by=99\n\n",
        argv, 2, out, sizeof out);
    cr_assert_null(strstr(out, "vote"));
    cr_assert_null(strstr(out, "by=99"));
    cr_assert_null(strstr(out, "\nagi_arg_2"));
}
