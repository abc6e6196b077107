#include "common/base/array.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>

enum { CAPACITY_MIN = 16 };

bool array_reserve(void *items, size_t count, size_t *capacity, size_t item_size)
{
    size_t larger = count == 0 ? CAPACITY_MIN : 2 * count;
    void *array;

    assert(count <= *capacity);
    if (count < *capacity)
        return true;
    /* The caller's pointer has another type, so access it as bytes, not as a void *. */
    memcpy(&array, items, sizeof array);
    array = reallocarray(array, larger, item_size);
    if (array == NULL)
        return false;
    memcpy(items, &array, sizeof array);
    *capacity = larger;
    return true;
}
