/* tests/unit/common/request/test_key_shape.c: Tests the judgement of a list's keys. */
#include <criterion/criterion.h>
#include <string.h>

#include "common/request/key_shape.h"

static struct slice text(const char *string)
{
    return (struct slice){string, strlen(string)};
}

Test(key_shape, only_the_parts_of_one_number_are_taken_for_a_split)
{
    cr_expect(key_shape_is_split(text("212"), text("555-0100"), 1));
    cr_expect(key_shape_is_split(text("212"), text("5550100"), 0));
    cr_expect(key_shape_is_split(text("030"), text("5550101"), 49));
    cr_expect(key_shape_is_split(text("49"), text("305550101"), 49));
    cr_expect_not(key_shape_is_split(text("201"), text("212 555 0100"), 1));
    cr_expect_not(key_shape_is_split(text("201"), text("212 555 0100"), 49));
    cr_expect_not(key_shape_is_split(text("1"), text("2125550100"), 1));
    cr_expect_not(key_shape_is_split(text("49"), text("49305550101"), 49));
    cr_expect_not(key_shape_is_split(text("201"), text("0305550101"), 49));
    cr_expect_not(key_shape_is_split(text("2001"), text("123456"), 1));
}

Test(key_shape, a_trunk_prefix_after_a_foreign_country_code_is_recognized)
{
    cr_expect_eq(key_shape_of(text("+44 020 7946 0104"), 49), KEY_SHAPE_TRUNK_PREFIX);
    cr_expect_eq(key_shape_of(text("0044 020 7946 0104"), 0), KEY_SHAPE_TRUNK_PREFIX);
    cr_expect_eq(key_shape_of(text("+44 020 7946 0104"), 44), KEY_SHAPE_NUMBER);
    cr_expect_eq(key_shape_of(text("+44 (0)20 7946 0104"), 49), KEY_SHAPE_NUMBER);
    cr_expect_eq(key_shape_of(text("+39 06 5550 0101"), 49), KEY_SHAPE_NUMBER);
    cr_expect_eq(key_shape_of(text("+44 070*"), 49), KEY_SHAPE_TRUNK_PREFIX);
    cr_expect_eq(key_shape_of(text("+44 070*"), 44), KEY_SHAPE_PREFIX);
    cr_expect_eq(key_shape_of(text("+39 06*"), 49), KEY_SHAPE_PREFIX);
    cr_expect_eq(key_shape_of(text("+*"), 49), KEY_SHAPE_PREFIX);
    /* Without a country, this may be a national number of North America. */
    cr_expect_eq(key_shape_of(text("4405550100"), 0), KEY_SHAPE_NUMBER);
}

Test(key_shape, spaces_within_a_number_are_not_taken_for_separators)
{
    cr_expect_eq(key_shape_of(text("1 2125550100"), 1), KEY_SHAPE_NUMBER);
    cr_expect_eq(key_shape_of(text("+880 1712345678"), 1), KEY_SHAPE_NUMBER);
    cr_expect_eq(key_shape_of(text("030 5550 101"), 49), KEY_SHAPE_NUMBER);
    cr_expect_eq(key_shape_of(text("0305550101 201"), 49), KEY_SHAPE_JOINED);
    cr_expect_eq(key_shape_of(text("201 0305550101"), 49), KEY_SHAPE_JOINED);
    cr_expect_eq(key_shape_of(text("201 202"), 49), KEY_SHAPE_JOINED);
}
