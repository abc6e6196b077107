#include "replica/output/json_arena.h"

#include <jansson.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>

#if defined(__SANITIZE_ADDRESS__)
#define SANITIZED 1
#elif defined(__has_feature)
#define SANITIZED __has_feature(address_sanitizer)
#else
#define SANITIZED 0
#endif

enum { ARENA_BYTES = 1024 * 1024, ALIGNMENT = _Alignof(max_align_t) };

static _Alignas(ALIGNMENT) char arena[ARENA_BYTES];
static size_t used_bytes, live_blocks;
static _Thread_local bool active;

static void *allocate(size_t size)
{
    void *block;

    if (!active || size >= ARENA_BYTES - used_bytes)
        return malloc(size);
    block = arena + used_bytes;
    used_bytes += (size + ALIGNMENT - 1) / ALIGNMENT * ALIGNMENT;
    live_blocks++;
    return block;
}

static void release(void *block)
{
    if ((uintptr_t)block - (uintptr_t)arena >= ARENA_BYTES)
        free(block);
    else if (--live_blocks == 0)
        used_bytes = 0;
}

void json_arena_install(void)
{
    if (!SANITIZED)
        json_set_alloc_funcs(allocate, release);
}

void json_arena_begin(void)
{
    active = true;
}

void json_arena_end(void)
{
    active = false;
}
