#include "replica/output/json_pool.h"

#include <jansson.h>
#include <malloc.h>
#include <stdlib.h>

#if defined(__SANITIZE_ADDRESS__)
#define SANITIZED 1
#elif defined(__has_feature)
#define SANITIZED __has_feature(address_sanitizer)
#else
#define SANITIZED 0
#endif

/* The size classes are those of glibc on 64-bit machines: 24, 40, 56 bytes and so on. */
enum { SMALLEST = 24, STEP = 16, CLASSES = 16, POOL_BYTES_MAX = 1024 * 1024 };

struct free_block {
    struct free_block *next;
};

static _Thread_local struct free_block *free_list[CLASSES];
static _Thread_local size_t pool_bytes;

static size_t size_of_class(size_t index)
{
    return SMALLEST + index * STEP;
}

static void *allocate(size_t size)
{
    const size_t index = size > SMALLEST ? (size - SMALLEST - 1) / STEP + 1 : 0;
    struct free_block *block;

    if (index >= CLASSES)
        return malloc(size);
    block = free_list[index];
    if (block == NULL)
        return malloc(size_of_class(index));
    free_list[index] = block->next;
    pool_bytes -= size_of_class(index);
    return block;
}

static void release(void *pointer)
{
    const size_t size = malloc_usable_size(pointer);
    const size_t index = size >= SMALLEST ? (size - SMALLEST) / STEP : CLASSES;
    struct free_block *block = pointer;

    if (index >= CLASSES || pool_bytes >= POOL_BYTES_MAX) {
        free(pointer);
        return;
    }
    block->next = free_list[index];
    free_list[index] = block;
    pool_bytes += size_of_class(index);
}

void json_pool_install(void)
{
    if (!SANITIZED)
        json_set_alloc_funcs(allocate, release);
}
