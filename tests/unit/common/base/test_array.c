/* tests/unit/common/base/test_array.c: Growth of dynamic arrays. */
#include "common/base/array.h"

#include <criterion/criterion.h>
#include <stdint.h>
#include <stdlib.h>

Test(array, items_survive_growth_and_reallocations_are_logarithmic)
{
    size_t *items = NULL, capacity = 0, reallocations = 0;

    for (size_t count = 0; count < 100000; count++) {
        const size_t before = capacity;

        cr_assert(ARRAY_RESERVE(items, count, capacity));
        reallocations += capacity != before;
        items[count] = count;
    }
    for (size_t i = 0; i < 100000; i++)
        if (items[i] != i)
            cr_assert_fail("item %zu has changed", i);
    cr_expect_leq(reallocations, 14);
    free(items);
}
