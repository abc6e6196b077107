/* tests/unit/common/text/test_decimal.c: Tests the syntax and range of decimal numbers. */
#include "common/text/decimal.h"

#include <criterion/criterion.h>
#include <string.h>

Test(decimal, the_maximum_is_inclusive)
{
    uint64_t number;

    cr_expect(decimal_parse("030s", 3, 30, &number) && number == 30);
    cr_expect_not(decimal_parse("31", 2, 30, &number));
    cr_expect(decimal_parse("18446744073709551615", 20, UINT64_MAX, &number) &&
              number == UINT64_MAX);
}

Test(decimal, signs_spaces_and_overflow_are_rejected_and_leave_the_result_unchanged)
{
    static const char *const invalid[] = {"",
                                          "+1",
                                          "-0",
                                          " 1",
                                          "1 ",
                                          "0x1",
                                          "18446744073709551616",
                                          "100000000000000000000"};
    uint64_t number = 7;

    for (size_t i = 0; i < sizeof invalid / sizeof *invalid; i++)
        cr_expect_not(decimal_parse(invalid[i], strlen(invalid[i]), UINT64_MAX, &number),
                      "%s", invalid[i]);
    cr_expect_eq(number, 7);
}
