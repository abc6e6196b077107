/* tests/unit/common/request/test_voter.c: who is somebody, who is nobody, and what is the same for everybody. */
#include "common/request/voter.h"

#include <criterion/criterion.h>
#include <string.h>

static struct voter_ids names;

static enum voter_kind read_as(enum voter_use use, const char *text,
                               enum voter_source from)
{
    const struct voter_text given = {.at = text, .len = strlen(text), .from = from};

    return voter_parse(use, "final", 5, &given, &names);
}

static void expect_kind(enum voter_use use, const char *text, enum voter_source from,
                        enum voter_kind kind)
{
    enum voter_kind found = read_as(use, text, from);

    cr_expect_eq(found, kind, "'%s' from %d: %d", text, (int)from, (int)found);
}

Test(voter, is_one_whether_he_calls_or_writes)
{
    static const char *const same[] = {
        "+49301234567",       "+49 30 1234567",
        "0049301234567",      "sip:+49301234567@host;user=phone",
        "tel:+49-30-1234567", "\"Anna\" <+49301234567>",
        "+49301234567@host"};
    const struct id id = id_of_voter("final", 5, "49301234567", 11);

    for (size_t i = 0; i < sizeof same / sizeof *same; i++) {
        expect_kind(VOTER_ONCE, same[i], VOTER_FROM_CALLER, VOTER_KNOWN);
        cr_expect(id_equal(&names.id, &id), "%s", same[i]);
        expect_kind(VOTER_ONCE, same[i], VOTER_FROM_USER, VOTER_KNOWN);
        cr_expect(id_equal(&names.id, &id), "%s", same[i]);
    }
}

/* Earlier versions hashed what they were given. */
Test(voter, is_also_known_by_what_earlier_versions_made_of_his_number)
{
    static const char *const before[] = {"+49 30 1234567", "+49301234567",
                                         "0049301234567", "49301234567"};

    expect_kind(VOTER_ONCE, before[0], VOTER_FROM_CALLER, VOTER_KNOWN);
    for (size_t i = 0; i < sizeof before / sizeof *before; i++) {
        const struct id id = id_of_voter("final", 5, before[i], strlen(before[i]));
        bool found = id_equal(&id, &names.id);

        for (size_t j = 0; j < names.count; j++)
            found = found || id_equal(&id, &names.spelling[j]);
        cr_expect(found, "%s", before[i]);
    }
}

/* A program reads them out of a file of Windows. */
Test(voter, is_the_same_with_blanks_or_a_line_s_end_around_the_name)
{
    static const char *const same[][2] = {{"anna\r", "anna"}, {" anna ", "anna"}};
    struct id id;

    for (size_t i = 0; i < sizeof same / sizeof *same; i++) {
        const struct id before = id_of_voter("final", 5, same[i][0], strlen(same[i][0]));

        id = id_of_voter("final", 5, same[i][1], strlen(same[i][1]));
        expect_kind(VOTER_ONCE, same[i][0], VOTER_FROM_USER, VOTER_KNOWN);
        cr_expect(id_equal(&names.id, &id) && id_equal(&names.spelling[0], &before));
    }
    expect_kind(VOTER_ONCE, "+49301234567\r", VOTER_FROM_USER, VOTER_KNOWN);
    id = id_of_voter("final", 5, "49301234567", 11);
    cr_expect(id_equal(&names.id, &id));
}

Test(voter, with_a_name_keeps_it)
{
    static const char *const others[] = {"anna",
                                         "Anna",
                                         "100",
                                         "4711@mail.example",
                                         "private@mail.example",
                                         "\xd0\x90\xd0\xbd\xd0\xbd\xd0\xb0",
                                         "private1",
                                         "1042"};

    for (size_t i = 0; i < sizeof others / sizeof *others; i++) {
        const struct id id = id_of_voter("final", 5, others[i], strlen(others[i]));

        expect_kind(VOTER_ONCE, others[i], VOTER_FROM_USER, VOTER_KNOWN);
        cr_expect(id_equal(&names.id, &id) && names.count == 0, "%s", others[i]);
    }
}

Test(voter, is_nobody_without_a_number)
{
    static const char *const nobody[] = {"",
                                         " ",
                                         "anonymous",
                                         "Anonymous",
                                         "unknown",
                                         "<unknown>",
                                         "withheld",
                                         "Blocked",
                                         "Out of Area",
                                         "NO CALLER ID",
                                         "0000000000",
                                         "+266696687",
                                         "sip:anonymous@anonymous.invalid",
                                         "unavailable@unknown.invalid",
                                         "\"Anonymous\" <anonymous>",
                                         "asterisk",
                                         "undefined"};

    for (size_t i = 0; i < sizeof nobody / sizeof *nobody; i++) {
        expect_kind(VOTER_ONCE, nobody[i], VOTER_FROM_CALLER, VOTER_ANONYMOUS);
        expect_kind(VOTER_ONCE, nobody[i], VOTER_FROM_USER, VOTER_ANONYMOUS);
        expect_kind(VOTER_ID, nobody[i], VOTER_FROM_CALLER, VOTER_ANONYMOUS);
    }
}

Test(voter, is_not_made_of_a_variable_s_name_or_a_word_that_all_callers_share)
{
    static const char *const same[] = {
        "UNIQUEID",   "uniqueid", "CALL_ID",   "CALLERID(num)", "callerid(num)",
        "${UNIQUEID", "$ORDER",   "{{order}}", "%ORDER%",       "yes",
        "TRUE",       "ARG1",     "EXTEN"};

    for (size_t i = 0; i < sizeof same / sizeof *same; i++) {
        expect_kind(VOTER_ONCE, same[i], VOTER_FROM_USER, VOTER_CONSTANT);
        expect_kind(VOTER_ID, same[i], VOTER_FROM_USER, VOTER_CONSTANT);
        /* A caller may have such a name. */
        expect_kind(VOTER_ONCE, same[i], VOTER_FROM_CALLER, VOTER_KNOWN);
    }
    /* An account may have this number. */
    expect_kind(VOTER_ONCE, "1", VOTER_FROM_USER, VOTER_KNOWN);
    expect_kind(VOTER_ID, "1", VOTER_FROM_USER, VOTER_KNOWN);
}

/* Orders and vouchers are no telephone numbers. */
Test(voter, ids_of_requests_differ_when_their_digits_do)
{
    static const char *const texts[] = {"0012345678", "12345678", "123-45678", "0", "000",
                                        "ORDER-1042", "ABCDEF",   "ARGENTINA"};

    for (size_t i = 0; i < sizeof texts / sizeof *texts; i++) {
        const struct id id = id_of_text("final", 5, texts[i], strlen(texts[i]));

        expect_kind(VOTER_ID, texts[i], VOTER_FROM_USER, VOTER_KNOWN);
        cr_expect(id_equal(&names.id, &id) && names.count == 0, "%s", texts[i]);
    }
}
