/* A question is the same wherever people write it, and so is what is refused. */
#include <criterion/criterion.h>
#include <stdio.h>
#include <string.h>

#include "common/request/verb.h"

static struct msg_request ask;
static char error[VERB_ERROR_SIZE];

static struct voter_text text_of(const char *text)
{
    return (struct voter_text){.at = text, .len = strlen(text), .from = VOTER_FROM_USER};
}

/* Give a count of hits this option, and `once` where the vote needs it. */
static bool read_with(enum verb_context place, enum verb_option option, const char *text)
{
    struct verb_args given = {.name = text_of("hits")};

    if (option == VERB_OPTION_VOTE)
        given.option[VERB_OPTION_ONCE] = text_of("+4930123");
    given.option[option] = text_of(text);
    return verb_parse_request(&verb_specs[VERB_COUNT], place, &given, &ask, error);
}

Test(verb, what_is_not_given_is_a_count_of_one_without_a_ceiling)
{
    struct verb_args given = {.name = text_of("hits")};

    cr_assert(
        verb_parse_request(&verb_specs[VERB_COUNT], VERB_IN_CTL, &given, &ask, error),
        "%s", error);
    cr_expect(ask.verb == VERB_COUNT && ask.amount == 1 && ask.max == -1);
    cr_expect(!ask.votes && !ask.waits && !ask.late_provisional && !ask.late_fails);
    cr_expect(id_is_zero(&ask.id));
}

Test(verb, each_option_reaches_the_question)
{
    cr_assert(read_with(VERB_IN_CTL, VERB_OPTION_BY, "2147483647") &&
              ask.amount == INT32_MAX);
    cr_assert(read_with(VERB_IN_CTL, VERB_OPTION_ID, "order-7") && !id_is_zero(&ask.id));
    cr_assert(read_with(VERB_IN_CTL, VERB_OPTION_TAG, "web") && ask.tag_len == 3);
    cr_assert(read_with(VERB_IN_CALL, VERB_OPTION_WAIT, "3s") && ask.waits &&
              ask.wait_ms == 3000);
    cr_assert(read_with(VERB_IN_CALL, VERB_OPTION_WAIT, "9999h") &&
              ask.wait_ms == UINT32_MAX);
    cr_assert(read_with(VERB_IN_CALL, VERB_OPTION_LATE, "fail") && ask.late_fails);
    cr_assert(read_with(VERB_IN_CALL, VERB_OPTION_LATE, "provisional") &&
              ask.late_provisional);
    cr_assert(read_with(VERB_IN_CTL, VERB_OPTION_ONCE, "+4930123") && ask.votes);
}

Test(verb, a_voter_is_another_one_in_another_vote)
{
    struct id final;

    cr_assert(read_with(VERB_IN_CTL, VERB_OPTION_VOTE, "final"), "%s", error);
    final = ask.voter;
    cr_assert(read_with(VERB_IN_CTL, VERB_OPTION_VOTE, "semifinal"));
    cr_expect(!id_equal(&final, &ask.voter));
    cr_assert(read_with(VERB_IN_CTL, VERB_OPTION_VOTE, "final"));
    cr_expect(id_equal(&final, &ask.voter));
}

Test(verb, a_mistake_is_told_as_people_write_options_in_that_place)
{
    static const struct {
        enum verb_context place;
        enum verb_option option;
        const char *given, *said;
    } wrong[] = {
        {VERB_IN_CALL, VERB_OPTION_BY, "0",
         "by=0: expected a number from 1 to 2147483647; tallyctl add takes counts back"},
        {VERB_IN_CTL, VERB_OPTION_BY, "0",
         "--by 0: expected a number from 1 to 2147483647; tallyctl add takes counts back"},
        {VERB_IN_API, VERB_OPTION_BY, "0",
         "\"by\": expected a number from 1 to 2147483647; tallyctl add takes counts back"},
        {VERB_IN_CALL, VERB_OPTION_BY, "5x",
         "by=5x: expected a number from 1 to 2147483647; tallyctl add takes counts back"},
        {VERB_IN_CALL, VERB_OPTION_WAIT, "soon",
         "wait=soon: expected a duration, such as 500ms or 3s"},
        {VERB_IN_CTL, VERB_OPTION_VOTE, "a b",
         "--vote a b: expected 1 to 64 letters, digits and ._-"},
        {VERB_IN_CTL, VERB_OPTION_ID, "",
         "--id: expected a text that no other count of this counter has"},
    };

    for (size_t i = 0; i < sizeof wrong / sizeof *wrong; i++) {
        cr_expect(!read_with(wrong[i].place, wrong[i].option, wrong[i].given));
        cr_expect_str_eq(error, wrong[i].said);
    }
}

Test(verb, a_vote_needs_somebody_who_votes)
{
    struct verb_args given = {.name = text_of("hits"),
                              .option[VERB_OPTION_VOTE] = text_of("final")};

    cr_assert(
        !verb_parse_request(&verb_specs[VERB_COUNT], VERB_IN_CTL, &given, &ask, error));
    cr_expect_str_eq(error,
                     "--vote final: this needs once, which says who is counted once");
}

Test(verb, usage_has_each_option_that_a_step_takes)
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
    cr_expect_str_eq(usage, "get [COUNTER] [of=KEY]");
}

/* deploy/SCRIPTS.md has the usage that a mistake in a step shows. */
Test(verb, the_page_about_scripts_has_the_same_usage)
{
    static char page[65536];
    char usage[VERB_USAGE_SIZE];
    FILE *file = fopen(TESTS_DIR "/../deploy/SCRIPTS.md", "re");

    cr_assert_not_null(file);
    cr_assert_gt(fread(page, 1, sizeof page - 1, file), 0);
    fclose(file);
    verb_format_usage(&verb_specs[VERB_COUNT], usage);
    cr_expect_not_null(strstr(page, usage), "%s", usage);
}

Test(verb, a_note_is_read_with_its_key_and_its_end)
{
    struct verb_args given = {.name = text_of("agent"),
                              .value = text_of("201"),
                              .option[VERB_OPTION_OF] = text_of(" +49 (0)30 123456 "),
                              .option[VERB_OPTION_FOR] = text_of("30d"),
                              .option[VERB_OPTION_IF] = text_of("")};

    cr_assert(
        verb_parse_request(&verb_specs[VERB_REMEMBER], VERB_IN_CTL, &given, &ask, error),
        "%s", error);
    cr_expect(ask.text.len == 3 && ask.of.len == 10 && ask.compares && ask.old.len == 0);
    cr_expect_arr_eq(ask.of.bytes, "4930123456", 10);
    cr_expect_eq(ask.for_ms, UINT64_C(30) * 86400000);
}

/* What callers and dialplans cannot read again is not stored. */
Test(verb, a_note_that_nobody_could_read_is_refused)
{
    static const struct {
        const char *name, *value, *of, *lasts, *said;
    } wrong[] = {
        {"a b", "1", NULL, NULL, "a b: expected a note's name"},
        {"CHANNEL", "1", NULL, NULL, "CHANNEL: Asterisk has a variable of this name"},
        {"ASTVARLIBDIR", "1", NULL, NULL, "ASTVARLIBDIR: Asterisk has a variable"},
        {"for", "1", NULL, NULL, "for: this is an option"},
        {"a", "1\n2", NULL, NULL, "the value: expected a text of at most 255 bytes"},
        {"a", "1", "withheld", NULL, "--of withheld: this names nobody"},
        {"a", "1", "${EXTEN}", NULL, "--of ${EXTEN}: this is the same for everybody"},
        {"a", "1", NULL, "0s", "--for 0s: expected a duration"},
        {"a", "1", NULL, "99999999999d", "--for 99999999999d: expected a duration"},
    };

    for (size_t i = 0; i < sizeof wrong / sizeof *wrong; i++) {
        struct verb_args given = {.name = text_of(wrong[i].name),
                                  .value = text_of(wrong[i].value)};

        if (wrong[i].of != NULL)
            given.option[VERB_OPTION_OF] = text_of(wrong[i].of);
        if (wrong[i].lasts != NULL)
            given.option[VERB_OPTION_FOR] = text_of(wrong[i].lasts);
        cr_expect(!verb_parse_request(&verb_specs[VERB_REMEMBER], VERB_IN_CTL, &given,
                                      &ask, error),
                  "%zu", i);
        cr_expect_eq(strncmp(error, wrong[i].said, strlen(wrong[i].said)), 0, "%s",
                     error);
    }
}

/* A team's name may look like a variable. */
Test(verb, a_key_may_be_any_other_text)
{
    static const char *const keys[] = {"8001", "SALES_EN", "on", "anna@example.org"};

    for (size_t i = 0; i < sizeof keys / sizeof *keys; i++) {
        struct verb_args given = {.name = text_of("a"),
                                  .option[VERB_OPTION_OF] = text_of(keys[i])};

        cr_assert(verb_parse_request(&verb_specs[VERB_RECALL], VERB_IN_CTL, &given, &ask,
                                     error),
                  "%s", error);
        cr_expect(ask.of.len == strlen(keys[i]) &&
                  memcmp(ask.of.bytes, keys[i], ask.of.len) == 0);
    }
}
