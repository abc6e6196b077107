/* tests/simulation/node/lone_node.h: Configures a standalone node on a disk without faults,
 * for the simulations that span months. */
#ifndef TESTS_SIMULATION_NODE_LONE_NODE_H
#define TESTS_SIMULATION_NODE_LONE_NODE_H
#include "replica/engine/node/node.h"
#include "tests/simulation/simdisk.h"

/* The node has erase-history, with `keep_ms` as its keep-time. The caller sets `reply`, `reply_arg`
 * and the stream, and frees *disk. `random` is seeded. */
struct node_config lone_node_config(uint64_t seed, uint64_t keep_ms,
                                    struct simdisk **disk);

/* Returns the interface of a new, empty disk. The caller frees *disk. */
struct disk *lone_node_disk(uint64_t seed, struct simdisk **disk);

enum { LONE_NODE_ITEMS_MAX = 64 };

#endif
