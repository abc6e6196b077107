/* tests/unit/common/import/test_embedded_number.c: Tests which text keys are taken to contain
 * a phone number. */
#include <criterion/criterion.h>
#include <string.h>

#include "common/import/embedded_number.h"

static bool has_number(const char *text, unsigned country)
{
    return embedded_number_is_in((struct slice){text, strlen(text)}, country);
}

Test(embedded_number, a_number_is_found_in_quotes_in_code_and_after_words)
{
    static const char *const keys[] = {
        "'2125550100'",
        "2125550100'",
        "'(212) 555-0100'",
        "'555-0100'",
        "`2125550100`",
        "\u20182125550100\u2019",
        "\xc2\xab 2125550100 \xc2\xbb",
        "('+12125550100'",
        "N'2125550100'",
        "\\'2125550100\\'",
        "[2125550100]",
        "{\"number\": \"2125550100\"",
        "<td>2125550100</td>",
        "/blacklist/2125550100'",
        "INSERT INTO b VALUES (17, 2125550100, 1);",
        "INSERT INTO b VALUES ('2125550100', 'anna@example.com');",
        "Anna 212-555-0100",
        "spam: +12125550100",
        "Tel. 2125550100"};

    for (size_t i = 0; i < sizeof keys / sizeof *keys; i++)
        cr_expect(has_number(keys[i], 1) && has_number(keys[i], 0), "%s", keys[i]);
    cr_expect(has_number("'030 5550100'", 49));
}

Test(embedded_number, addresses_and_identifiers_have_none)
{
    static const char *const keys[] = {"",
                                       "'",
                                       "+",
                                       "sip:+12125550100",
                                       "SIPS:alice@example.com;phone=+12125550100",
                                       "\"2125550100\" <sip:alice@example.com>",
                                       "'sip:2125550100@example.com'",
                                       "+12125550100;npdi@example.com",
                                       "2125550100@sms.example.com",
                                       "PJSIP/+12125550100",
                                       "acct-2125550100",
                                       "acct:2125550100",
                                       "b-+12125550100",
                                       "C2125550100",
                                       "2125550100_2",
                                       "Order 2125550100",
                                       "Order #2125550100",
                                       "SO 41255 50100",
                                       "Order 112-5550100-1234567",
                                       "Invoice 2027-000123",
                                       "(2027-000123)",
                                       "'2027-01-04'",
                                       "due 2027-01-04 10:30",
                                       "[192.168.100.200]",
                                       "host 212.155.50.100",
                                       "NL91 ABNA 0417 1643 00",
                                       "'201'"};
    static const unsigned countries[] = {0, 1, 31, 49};

    for (size_t i = 0; i < sizeof keys / sizeof *keys; i++)
        for (size_t c = 0; c < sizeof countries / sizeof *countries; c++)
            cr_expect_not(has_number(keys[i], countries[c]), "%s in +%u", keys[i],
                          countries[c]);
}
