/* common/base/array.h: Dynamic arrays, each a pointer, a count and a capacity. */
#ifndef COMMON_BASE_ARRAY_H
#define COMMON_BASE_ARRAY_H
#include <stdbool.h>
#include <stddef.h>

/* Makes sure that items[count] exists, doubling the capacity if the array is full. An
 * empty array is NULL with capacity 0, and the caller frees `items`. Returns false if out
 * of memory, and leaves the array unchanged. */
#define ARRAY_RESERVE(items, count, capacity) \
    array_reserve(&(items), (count), &(capacity), sizeof *(items))

/* Implements ARRAY_RESERVE(). `items` is the address of the array's pointer. */
bool array_reserve(void *items, size_t count, size_t *capacity, size_t item_size);

#endif
