/* tests/unit/common/request/test_verb_request_parsing.c: Tests that requests are parsed and validated
 * alike in calls, in tallyctl and in the JSON API. */
#include <criterion/criterion.h>
#include <stdio.h>
#include <string.h>

#include "common/request/verb.h"

static struct msg_request request;
static char error[VERB_ERROR_SIZE];

static struct voter_text text_of(const char *text)
{
    return (struct voter_text){.at = text, .len = strlen(text), .from = VOTER_FROM_USER};
}

/* Parses a count of "hits" with the given option into `request`. The option `vote`
 * requires `once`, so that is added for it. */
static bool parse_count(enum verb_context context, enum verb_option option,
                        const char *text)
{
    struct verb_args given = {.name = text_of("hits")};

    if (option == VERB_OPTION_VOTE)
        given.option[VERB_OPTION_ONCE] = text_of("+4930123");
    given.option[option] = text_of(text);
    return verb_parse_request(&verb_specs[VERB_COUNT], context, &given, &request, error);
}

Test(verb, the_default_is_a_count_of_one_with_no_maximum)
{
    struct verb_args given = {.name = text_of("hits")};

    cr_assert(
        verb_parse_request(&verb_specs[VERB_COUNT], VERB_IN_CTL, &given, &request, error),
        "%s", error);
    cr_expect(request.verb == VERB_COUNT && request.amount == 1 &&
              request.max_kind == MAX_NONE);
    cr_expect(!request.votes && !request.waits && !request.late_provisional &&
              !request.late_fails);
    cr_expect(id_is_zero(&request.id));
}

Test(verb, each_option_is_stored_in_the_request)
{
    cr_assert(parse_count(VERB_IN_CTL, VERB_OPTION_BY, "2147483647") &&
              request.amount == INT32_MAX);
    cr_assert(parse_count(VERB_IN_CTL, VERB_OPTION_ID, "order-7") &&
              !id_is_zero(&request.id));
    cr_assert(parse_count(VERB_IN_CTL, VERB_OPTION_TAG, "web") && request.tag_len == 3);
    cr_assert(parse_count(VERB_IN_CALL, VERB_OPTION_WAIT, "3s") && request.waits &&
              request.wait_ms == 3000);
    cr_assert(parse_count(VERB_IN_CALL, VERB_OPTION_WAIT, "9999h") &&
              request.wait_ms == UINT32_MAX);
    cr_assert(parse_count(VERB_IN_CALL, VERB_OPTION_LATE, "fail") && request.late_fails);
    cr_assert(parse_count(VERB_IN_CALL, VERB_OPTION_LATE, "provisional") &&
              request.late_provisional);
    cr_assert(parse_count(VERB_IN_CTL, VERB_OPTION_ONCE, "+4930123") && request.votes);
}

Test(verb, the_voter_id_depends_on_the_vote)
{
    struct id final;

    cr_assert(parse_count(VERB_IN_CTL, VERB_OPTION_VOTE, "final"), "%s", error);
    final = request.voter;
    cr_assert(parse_count(VERB_IN_CTL, VERB_OPTION_VOTE, "semifinal"));
    cr_expect(!id_equal(&final, &request.voter));
    cr_assert(parse_count(VERB_IN_CTL, VERB_OPTION_VOTE, "final"));
    cr_expect(id_equal(&final, &request.voter));
}

Test(verb, errors_show_the_option_in_the_syntax_of_its_context)
{
    static const struct {
        enum verb_context context;
        enum verb_option option;
        const char *given, *message;
    } cases[] = {
        {VERB_IN_CALL, VERB_OPTION_BY, "0",
         "by=0: expected a number from 1 to 2147483647; use tallyctl add to subtract"},
        {VERB_IN_CTL, VERB_OPTION_BY, "0",
         "--by 0: expected a number from 1 to 2147483647; use tallyctl add to subtract"},
        {VERB_IN_API, VERB_OPTION_BY, "0",
         "\"by\": expected a number from 1 to 2147483647; use tallyctl add to subtract"},
        {VERB_IN_CALL, VERB_OPTION_BY, "5x",
         "by=5x: expected a number from 1 to 2147483647; use tallyctl add to subtract"},
        {VERB_IN_CALL, VERB_OPTION_WAIT, "soon",
         "wait=soon: expected a duration, such as 500ms or 3s"},
        {VERB_IN_CTL, VERB_OPTION_VOTE, "a b",
         "--vote a b: expected 1 to 64 letters, digits and ._-"},
        {VERB_IN_CTL, VERB_OPTION_ID, "",
         "--id: expected an id that is unique within this counter"},
    };

    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        cr_expect(!parse_count(cases[i].context, cases[i].option, cases[i].given));
        cr_expect_str_eq(error, cases[i].message);
    }
}

Test(verb, the_vote_option_requires_once)
{
    struct verb_args given = {.name = text_of("hits"),
                              .option[VERB_OPTION_VOTE] = text_of("final")};

    cr_assert(!verb_parse_request(&verb_specs[VERB_COUNT], VERB_IN_CTL, &given, &request,
                                  error));
    cr_expect_str_eq(error, "--vote final: requires once, which identifies the caller");
}

Test(verb, usage_lists_every_option_that_a_step_accepts)
{
    char usage[VERB_USAGE_SIZE], option[32];

    verb_format_usage(&verb_specs[VERB_COUNT], usage);
    for (enum verb_option o = 0; o < VERB_OPTIONS; o++) {
        snprintf(option, sizeof option, " [%s=", verb_options[o].name);
        cr_expect_eq(strstr(usage, option) != NULL,
                     verb_accepts(&verb_specs[VERB_COUNT], VERB_IN_CALL, o));
    }
    cr_expect_eq(usage[strlen(usage) - 1], ']', "it was cut: %s", usage);
    verb_format_usage(&verb_specs[VERB_GET], usage);
    cr_expect_str_eq(usage,
                     "get [COUNTER] [of=KEY] [for=DURATION] [per=UNIT] [rolling=yes]");
}

/* deploy/docs/dialplan.md must contain the usage line that an invalid count step prints. */
Test(verb, the_documented_usage_matches)
{
    static char page[65536];
    char usage[VERB_USAGE_SIZE];
    FILE *file = fopen(TESTS_DIR "/../deploy/docs/dialplan.md", "re");

    cr_assert_not_null(file);
    cr_assert_gt(fread(page, 1, sizeof page - 1, file), 0);
    fclose(file);
    verb_format_usage(&verb_specs[VERB_COUNT], usage);
    cr_expect_not_null(strstr(page, usage), "%s", usage);
}

Test(verb, remember_parses_its_key_expiry_and_condition)
{
    struct verb_args given = {.name = text_of("agent"),
                              .value = text_of("201"),
                              .option[VERB_OPTION_OF] = text_of(" +49 (0)30 123456 "),
                              .option[VERB_OPTION_FOR] = text_of("30d"),
                              .option[VERB_OPTION_IF] = text_of("")};

    cr_assert(verb_parse_request(&verb_specs[VERB_REMEMBER], VERB_IN_CTL, &given,
                                 &request, error),
              "%s", error);
    cr_expect(request.text.len == 3 && request.of.len == 16 && request.compares &&
              request.old.len == 0);
    cr_expect_arr_eq(request.of.bytes, "+49 (0)30 123456", 16);
    cr_expect_eq(request.for_ms, UINT64_C(30) * 86400000);
}

/* A note must not be stored if no caller or dialplan could read it back. */
Test(verb, an_unusable_note_is_rejected)
{
    static const struct {
        const char *name, *value, *of, *duration, *message;
    } cases[] = {
        {"a b", "1", NULL, NULL, "a b: expected a note name"},
        {"CHANNEL", "1", NULL, NULL, "CHANNEL: this is a read-only Asterisk variable"},
        {"ASTVARLIBDIR", "1", NULL, NULL,
         "ASTVARLIBDIR: this is a read-only Asterisk variable"},
        {"for", "1", NULL, NULL, "for: this is an option"},
        {"a", "1\n2", NULL, NULL, "the value: expected text of at most 255 bytes"},
        {"a", "1", " ", NULL, "--of  : this is empty"},
        {"a", "1", "${EXTEN}", NULL, "--of ${EXTEN}: this is the same for all callers"},
        {"a", "1", NULL, "0s", "--for 0s: expected a duration"},
        {"a", "1", NULL, "99999999999d", "--for 99999999999d: expected a duration"},
    };

    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        struct verb_args given = {.name = text_of(cases[i].name),
                                  .value = text_of(cases[i].value)};

        if (cases[i].of != NULL)
            given.option[VERB_OPTION_OF] = text_of(cases[i].of);
        if (cases[i].duration != NULL)
            given.option[VERB_OPTION_FOR] = text_of(cases[i].duration);
        cr_expect(!verb_parse_request(&verb_specs[VERB_REMEMBER], VERB_IN_CTL, &given,
                                      &request, error),
                  "%zu", i);
        cr_expect_eq(strncmp(error, cases[i].message, strlen(cases[i].message)), 0, "%s",
                     error);
    }
}

/* A key such as the team name SALES_EN is valid, although it looks like the name of a
 * variable. */
Test(verb, a_key_may_be_any_other_text)
{
    static const char *const keys[] = {"8001", "SALES_EN", "on", "anna@example.org"};

    for (size_t i = 0; i < sizeof keys / sizeof *keys; i++) {
        struct verb_args given = {.name = text_of("a"),
                                  .option[VERB_OPTION_OF] = text_of(keys[i])};

        cr_assert(verb_parse_request(&verb_specs[VERB_RECALL], VERB_IN_CTL, &given,
                                     &request, error),
                  "%s", error);
        cr_expect(request.of.len == strlen(keys[i]) &&
                  memcmp(request.of.bytes, keys[i], request.of.len) == 0);
    }
}
