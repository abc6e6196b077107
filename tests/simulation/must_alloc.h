/* tests/simulation/must_alloc.h: a simulation without memory ends. */
#ifndef SIMULATION_MUST_ALLOC_H
#define SIMULATION_MUST_ALLOC_H
#include <stdlib.h>

/* What malloc(), calloc() or realloc() returned, never NULL. */
static inline void *must(void *memory)
{
    if (memory == NULL)
        abort();
    return memory;
}

#endif
