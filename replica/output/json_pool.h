/* replica/output/json_pool.h: Recycles the small allocations of jansson.
 * One page of a listing makes thousands of them. In the heap of a node with a large list,
 * malloc() serves them from ever different holes, and most of the time goes to cache misses. */
#ifndef REPLICA_OUTPUT_JSON_POOL_H
#define REPLICA_OUTPUT_JSON_POOL_H

/* Makes jansson keep up to 1 MiB of freed blocks per thread. They all come from malloc(), so
 * existing values stay valid, and the result of json_dumps() is still passed to free().
 * Does nothing under AddressSanitizer, from which it would hide a use after free. */
void json_pool_install(void);

#endif
