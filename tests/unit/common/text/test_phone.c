/* tests/unit/common/text/test_phone.c: Tests that all ways of writing a phone number
 * normalize to the same digits. */
#include "common/text/phone.h"

#include <criterion/criterion.h>
#include <string.h>

/* Checks that `text` normalizes to `number`. Pass NULL to expect that it is not a phone
 * number, or "" to expect a withheld number. */
static void expect_number(unsigned country, const char *text, const char *number)
{
    char read[PHONE_SIZE] = "";
    enum phone_kind kind = phone_parse(text, strlen(text), country, read);

    cr_expect_eq(kind,
                 number == NULL    ? PHONE_NONE
                 : *number == '\0' ? PHONE_HIDDEN
                                   : PHONE_NUMBER,
                 "%s: kind %d", text, (int)kind);
    if (kind == PHONE_NUMBER && number != NULL)
        cr_expect_str_eq(read, number, "%s", text);
}

Test(phone, international_prefixes_and_punctuation_are_normalized)
{
    static const char *const same[] = {
        "+49301234567",
        "0049301234567",
        "49301234567",
        "+49 30 1234567",
        "+49-30-1234567",
        "+49 (30) 1234567",
        "+4930/1234567",
        "+49 (0)30 1234567",
        "0049 (0) 30 1234567",
        "+49.30.123.45.67",
        "+49\302\24030\342\200\2571234567",       /* non-breaking spaces */
        "\342\200\252+49 30 1234567\342\200\254", /* bidi marks from address books */
        "+49 30 123\342\200\2234567" /* en dash */};

    for (size_t i = 0; i < sizeof same / sizeof *same; i++)
        expect_number(0, same[i], "49301234567");
}

/* Trunks send national numbers both with and without the country calling code. */
Test(phone, national_numbers_get_the_country_code)
{
    static const struct {
        unsigned country;
        const char *text, *number;
    } cases[] = {
        {49, "030 1234567", "49301234567"},    {49, "+49 030 1234567", "49301234567"},
        {49, "49301234567", "49301234567"},    {49, "33123456789", "33123456789"},
        {1, "(212) 555-0123", "12125550123"},  {1, "12125550123", "12125550123"},
        {1, "01149301234567", "49301234567"},  {7, "8 495 123-45-67", "74951234567"},
        {7, "4951234567", "74951234567"},      {7, "81049301234567", "49301234567"},
        {36, "06 20 123 4567", "36201234567"}, {39, "06 12345678", "390612345678"},
        {39, "347 1234567", "393471234567"},   {39, "393471234567", "393471234567"},
        {39, "3934567890", "393934567890"},    {34, "912 345 678", "34912345678"},
        {47, "400 00 000", "4740000000"},      {33, "612345678", "33612345678"},
        {44, "07700 900123", "447700900123"},  {61, "0011 49 30 1234567", "49301234567"},
        {86, "13812345678", "8613812345678"},  {91, "9944421125", "919944421125"},
        {420, "601 234 567", "420601234567"},  {0, "030 1234567", "0301234567"},
    };

    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++)
        expect_number(cases[i].country, cases[i].text, cases[i].number);
}

Test(phone, irregular_forms_are_normalized)
{
    expect_number(54, "0351 15-555-0101", "5493515550101");
    expect_number(54, "+54 11 15 5555 0101", "5491155550101");
    expect_number(55, "0 15 11 95555-0101", "5511955550101");
    expect_number(55, "011 95555-0101", "5511955550101");
    expect_number(52, "+52 1 55 5555 0101", "525555550101");
    expect_number(39, "335555010", "39335555010");
    expect_number(977, "984-5550101", "9779845550101");
    expect_number(977, "+9845550101", "9845550101");
    expect_number(852, "001 49 30 5550102", "49305550102");
    expect_number(852, "001 212 555 0100", "12125550100");
}

Test(phone, zeros_and_keypad_spellings_of_anonymous_or_restricted_are_hidden)
{
    static const char *const hidden[] = {"0",          "00",         "0000000000",
                                         "+0000000",   "+490000000", "+10000000000",
                                         "+266696687", "+7378742833"};

    for (size_t i = 0; i < sizeof hidden / sizeof *hidden; i++)
        expect_number(0, hidden[i], "");
    expect_number(1, "000 000 0000", "");
    expect_number(1, "7378742833", "17378742833");   /* a real number in Texas */
    expect_number(351, "266696687", "351266696687"); /* a real number in Portugal */
}

Test(phone, extensions_and_names_are_not_phone_numbers)
{
    static const char *const others[] = {"",
                                         "100",
                                         "+100",
                                         "0100",
                                         "anna",
                                         "12-34",
                                         "+",
                                         "1766349112.17",
                                         "100@pbx",
                                         "-",
                                         "+49 30 1234567 ext. 12",
                                         "1234567890123456",
                                         "+49 30 1234567;ext=1"};

    for (size_t i = 0; i < sizeof others / sizeof *others; i++)
        expect_number(49, others[i], NULL);
}

Test(phone, every_generated_spelling_parses_to_the_same_number)
{
    static const struct {
        unsigned country;
        const char *number;
    } cases[] = {{0, "49301234567"},   {49, "49301234567"}, {49, "33123456789"},
                 {1, "12125550123"},   {7, "74951234567"},  {36, "36201234567"},
                 {39, "390612345678"}, {47, "4740000000"}};

    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        char spelling[PHONE_SPELLINGS][PHONE_SPELLING_SIZE];
        size_t count = phone_spellings(cases[i].number, cases[i].country, spelling);

        cr_expect_geq(count, 2);
        for (size_t j = 0; j < count; j++)
            expect_number(cases[i].country, spelling[j], cases[i].number);
    }
}

Test(phone, only_assigned_country_codes_exist)
{
    cr_expect(phone_country_exists(1) && phone_country_exists(49) &&
              phone_country_exists(998));
    cr_expect_not(phone_country_exists(0) || phone_country_exists(490) ||
                  phone_country_exists(999));
}
