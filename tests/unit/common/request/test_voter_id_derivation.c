/* tests/unit/common/request/test_voter_id_derivation.c: Tests classifying the values of once= and id=
 * as known, anonymous or constant, and the ids derived from them. */
#include "common/request/voter_identity.h"

#include <criterion/criterion.h>
#include <string.h>

static struct voter_ids ids;

static enum voter_kind parse(enum voter_use use, const char *text, enum voter_source from)
{
    const struct voter_text given = {.at = text, .len = strlen(text), .from = from};

    return voter_parse(use, "final", 5, &given, &ids);
}

static void expect_kind(enum voter_use use, const char *text, enum voter_source from,
                        enum voter_kind kind)
{
    enum voter_kind found = parse(use, text, from);

    cr_expect_eq(found, kind, "'%s' from %d: %d", text, (int)from, (int)found);
}

Test(voter, a_phone_number_has_one_id_in_any_format_and_from_any_source)
{
    static const char *const same[] = {
        "+49301234567",       "+49 30 1234567",
        "0049301234567",      "sip:+49301234567@host;user=phone",
        "tel:+49-30-1234567", "\"Anna\" <+49301234567>",
        "+49301234567@host"};
    const struct id id = id_of_voter("final", 5, "49301234567", 11);

    for (size_t i = 0; i < sizeof same / sizeof *same; i++) {
        expect_kind(VOTER_ONCE, same[i], VOTER_FROM_CALLER, VOTER_KNOWN);
        cr_expect(id_equal(&ids.id, &id), "%s", same[i]);
        expect_kind(VOTER_ONCE, same[i], VOTER_FROM_USER, VOTER_KNOWN);
        cr_expect(id_equal(&ids.id, &id), "%s", same[i]);
    }
}

/* Earlier releases hashed the text without normalizing it, so existing votes may be
 * recorded under any spelling. */
Test(voter, the_ids_used_by_earlier_releases_are_included)
{
    static const char *const before[] = {"+49 30 1234567", "+49301234567",
                                         "0049301234567", "49301234567"};

    expect_kind(VOTER_ONCE, before[0], VOTER_FROM_CALLER, VOTER_KNOWN);
    for (size_t i = 0; i < sizeof before / sizeof *before; i++) {
        const struct id id = id_of_voter("final", 5, before[i], strlen(before[i]));
        bool found = id_equal(&id, &ids.id);

        for (size_t j = 0; j < ids.count; j++)
            found = found || id_equal(&id, &ids.spelling[j]);
        cr_expect(found, "%s", before[i]);
    }
}

/* An API client may read the names from a file with CRLF line endings. */
Test(voter, whitespace_around_a_name_is_ignored)
{
    static const char *const same[][2] = {{"anna\r", "anna"}, {" anna ", "anna"}};
    struct id id;

    for (size_t i = 0; i < sizeof same / sizeof *same; i++) {
        const struct id before = id_of_voter("final", 5, same[i][0], strlen(same[i][0]));

        id = id_of_voter("final", 5, same[i][1], strlen(same[i][1]));
        expect_kind(VOTER_ONCE, same[i][0], VOTER_FROM_USER, VOTER_KNOWN);
        cr_expect(id_equal(&ids.id, &id) && id_equal(&ids.spelling[0], &before));
    }
    expect_kind(VOTER_ONCE, "+49301234567\r", VOTER_FROM_USER, VOTER_KNOWN);
    id = id_of_voter("final", 5, "49301234567", 11);
    cr_expect(id_equal(&ids.id, &id));
}

Test(voter, a_name_that_is_not_a_phone_number_is_hashed_unchanged)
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
        cr_expect(id_equal(&ids.id, &id) && ids.count == 0, "%s", others[i]);
    }
}

Test(voter, a_missing_or_withheld_number_is_anonymous)
{
    static const char *const anonymous[] = {"",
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

    for (size_t i = 0; i < sizeof anonymous / sizeof *anonymous; i++) {
        expect_kind(VOTER_ONCE, anonymous[i], VOTER_FROM_CALLER, VOTER_ANONYMOUS);
        expect_kind(VOTER_ONCE, anonymous[i], VOTER_FROM_USER, VOTER_ANONYMOUS);
        expect_kind(VOTER_ID, anonymous[i], VOTER_FROM_CALLER, VOTER_ANONYMOUS);
    }
}

Test(voter, a_variable_name_or_a_boolean_is_a_constant)
{
    static const char *const same[] = {
        "UNIQUEID",   "uniqueid", "CALL_ID",   "CALLERID(num)", "callerid(num)",
        "${UNIQUEID", "$ORDER",   "{{order}}", "%ORDER%",       "yes",
        "TRUE",       "ARG1",     "EXTEN"};

    for (size_t i = 0; i < sizeof same / sizeof *same; i++) {
        expect_kind(VOTER_ONCE, same[i], VOTER_FROM_USER, VOTER_CONSTANT);
        expect_kind(VOTER_ID, same[i], VOTER_FROM_USER, VOTER_CONSTANT);
        /* Caller data is never treated as a typo: a caller may really have this name. */
        expect_kind(VOTER_ONCE, same[i], VOTER_FROM_CALLER, VOTER_KNOWN);
    }
    /* Unlike "yes" and "TRUE", "1" is not a constant: it may be an account number. */
    expect_kind(VOTER_ONCE, "1", VOTER_FROM_USER, VOTER_KNOWN);
    expect_kind(VOTER_ID, "1", VOTER_FROM_USER, VOTER_KNOWN);
}

/* Order and voucher numbers must not be normalized as if they were phone numbers. */
Test(voter, request_ids_are_not_normalized)
{
    static const char *const texts[] = {"0012345678", "12345678", "123-45678", "0", "000",
                                        "ORDER-1042", "ABCDEF",   "ARGENTINA"};

    for (size_t i = 0; i < sizeof texts / sizeof *texts; i++) {
        const struct id id = id_of_text("final", 5, texts[i], strlen(texts[i]));

        expect_kind(VOTER_ID, texts[i], VOTER_FROM_USER, VOTER_KNOWN);
        cr_expect(id_equal(&ids.id, &id) && ids.count == 0, "%s", texts[i]);
    }
}
