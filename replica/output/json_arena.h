/* replica/output/json_arena.h: Allocates short-lived JSON values from contiguous memory.
 * One page of a listing makes thousands of small allocations. In the heap of a node with a
 * large state, malloc() scatters them, and most of the time goes to cache and TLB misses. */
#ifndef REPLICA_OUTPUT_JSON_ARENA_H
#define REPLICA_OUTPUT_JSON_ARENA_H

/* Installs jansson's allocator. Existing values stay valid. Only one thread may then use
 * the arena. Does nothing under AddressSanitizer, from which it would hide
 * a use after free. */
void json_arena_install(void);

/* Between these calls, jansson allocates from the arena, or from malloc() if that is full.
 * The values stay valid afterwards, and the arena is reused once the same thread has
 * released them all. Do not call json_dumps() in between: free() cannot take its result. */
void json_arena_begin(void);
void json_arena_end(void);

#endif
