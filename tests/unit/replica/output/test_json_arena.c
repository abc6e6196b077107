/* tests/unit/replica/output/test_json_arena.c: Values in the arena live until they are released. */
#include "replica/output/json_arena.h"

#include <criterion/criterion.h>
#include <jansson.h>
#include <stdlib.h>

TestSuite(json_arena, .init = json_arena_install);

static json_t *range(int first, int count)
{
    json_t *array;

    json_arena_begin();
    array = json_array();
    for (int i = 0; i < count; i++)
        cr_assert_eq(json_array_append_new(array, json_integer(first + i)), 0);
    json_arena_end();
    return array;
}

Test(json_arena, a_value_outlives_later_uses_of_the_arena)
{
    json_t *kept = range(1, 3);
    char *text;

    json_decref(range(10, 100));
    json_decref(range(20, 100));
    text = json_dumps(kept, JSON_COMPACT);
    cr_assert_str_eq(text, "[1,2,3]");
    free(text);
    json_decref(kept);
}

Test(json_arena, a_value_may_be_larger_than_the_arena)
{
    enum { COUNT = 100000 };
    json_t *large = range(0, COUNT);

    for (int i = 0; i < COUNT; i++)
        cr_assert_eq(json_integer_value(json_array_get(large, (size_t)i)), i);
    json_decref(large);
}
