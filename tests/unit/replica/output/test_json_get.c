/* tests/unit/replica/output/test_json_get.c: Tests the getters for JSON members, and
 * their defaults for a missing member. */
#include <criterion/criterion.h>

#include "replica/output/json_get.h"

Test(json_get, an_existing_member_is_returned_unchanged)
{
    json_t *json = json_pack("{s:I, s:b, s:s}", "end", (json_int_t)1 << 62, "full", 1,
                             "node", "paris");

    cr_assert_eq(json_get_number(json, "end"), (json_int_t)1 << 62);
    cr_assert_eq(json_get_unsigned(json, "end"), UINT64_C(1) << 62);
    cr_assert(json_get_true(json, "full"));
    cr_assert_str_eq(json_get_text(json, "node", "-"), "paris");
    json_decref(json);
}

Test(json_get, a_member_of_another_type_counts_as_missing)
{
    json_t *json = json_pack("{s:s, s:i, s:n}", "end", "12", "full", 1, "node");

    cr_assert_eq(json_get_number(json, "end"), 0);
    cr_assert_not(json_get_true(json, "full"));
    cr_assert_str_eq(json_get_text(json, "node", "-"), "-");
    json_decref(json);
}

Test(json_get, without_an_object_every_member_is_missing)
{
    cr_assert_eq(json_get_number(NULL, "end"), 0);
    cr_assert_eq(json_get_unsigned(NULL, "end"), 0);
    cr_assert_not(json_get_true(NULL, "full"));
    cr_assert_null(json_get_text(NULL, "node", NULL));
}
