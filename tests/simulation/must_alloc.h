/* tests/simulation/must_alloc.h: Aborts the simulation when it runs out of memory. */
#ifndef SIMULATION_MUST_ALLOC_H
#define SIMULATION_MUST_ALLOC_H
#include <stdlib.h>

/* Returns `memory`, a result of malloc(), calloc() or realloc(). Aborts if it is NULL. */
static inline void *must_alloc(void *memory)
{
    if (memory == NULL)
        abort();
    return memory;
}

#endif
