/* tests/unit/common/rules/test_number_format.c: Which dialed numbers a barred list can match. */
#include <criterion/criterion.h>
#include <stdio.h>
#include <string.h>

#include "common/rules/number_format.h"

static bool applies(unsigned country, const char *added, const char *dialed)
{
    char sent[64];

    snprintf(sent, sizeof sent, "%s%s", added, dialed);
    return number_prefixes_apply((struct slice){dialed, strlen(dialed)},
                                 (struct slice){sent, strlen(sent)}, country);
}

Test(number_format, prefixes_apply_to_a_local_number_that_the_trunk_completes)
{
    cr_expect(applies(1, "212", "9760100"));
    cr_expect(applies(1, "1212", "9760100"));
    cr_expect(applies(1, "+1212", "9760100"));
    cr_expect(applies(44, "01632", "960001"));
    cr_expect(applies(44, "4420", "79460001"));
    cr_expect(applies(61, "02", "55501234"));
    cr_expect(applies(49, "+4930", "7654321"));
    cr_expect(applies(49, "004930", "4954321"));
    cr_expect(applies(49, "+49", "9001234567"));
}

Test(number_format, prefixes_do_not_apply_to_what_may_be_a_carriers_code)
{
    cr_expect_not(applies(1, "1010288", "9760100"));
    cr_expect_not(applies(1, "1010288", "411"));
    cr_expect_not(applies(1, "1010288", "011441632960001"));
    cr_expect_not(applies(1, "9", "9760100"));
    cr_expect_not(applies(1, "44", "2129760100"));
    cr_expect_not(applies(44, "1280", "960001"));
    cr_expect_not(applies(44, "9", "01632960001"));
    cr_expect_not(applies(48, "1033", "19115"));
    cr_expect_not(applies(49, "01013", "7654321"));
    cr_expect_not(applies(49, "0049", "0033123456"));
    cr_expect_not(applies(81, "0033", "55501234"));
    cr_expect_not(applies(0, "1212", "9760100"));
}

static bool spares(unsigned country, const char *entry, const char *dialed,
                   const char *sent)
{
    return number_entry_spares_local((struct slice){entry, strlen(entry)},
                                     (struct slice){dialed, strlen(dialed)},
                                     (struct slice){sent, strlen(sent)}, country);
}

Test(number_format, a_prefix_for_long_distance_spares_a_completed_local_number)
{
    cr_expect(spares(1, "1*", "9760100", "12129760100"));
    cr_expect(spares(1, "1*", "9760100", "2129760100"));
    cr_expect(spares(44, "01*", "960001", "01632960001"));
    cr_expect(spares(49, "0*", "7654321", "+49307654321"));
}

Test(number_format, a_prefix_for_long_distance_spares_a_service_number)
{
    cr_expect(spares(49, "01*", "116117", "+49116117"));
    cr_expect(spares(49, "0*", "116117", "0049116117"));
    cr_expect(spares(61, "0*", "131234", "+61131234"));
    cr_expect(spares(61, "0*", "1300975707", "+611300975707"));
    cr_expect_not(spares(49, "0116*", "116117", "+49116117"));
    cr_expect_not(spares(49, "01*", "1715550100", "+491715550100"));
    cr_expect_not(spares(49, "030*", "123456", "+4930123456"));
    cr_expect_not(spares(61, "0*", "355501000", "+61355501000"));
}

Test(number_format, an_entry_that_names_the_destination_spares_nothing)
{
    cr_expect_not(spares(1, "1212*", "9760100", "12129760100"));
    cr_expect_not(spares(1, "212976*", "9760100", "12129760100"));
    cr_expect_not(spares(1, "1900*", "411", "19005550411"));
    cr_expect_not(spares(49, "0900*", "234567", "+499001234567"));
    cr_expect_not(spares(1, "+1*", "9760100", "12129760100"));
    cr_expect_not(spares(1, "12129760100", "9760100", "12129760100"));
    cr_expect_not(spares(1, "1*", "", "12129760100"));
    cr_expect_not(spares(1, "1*", "77", "12129760100"));
    cr_expect_not(spares(49, "0*", "9001234567", "+499001234567"));
}
