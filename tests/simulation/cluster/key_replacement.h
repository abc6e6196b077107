/* tests/simulation/cluster/key_replacement.h: a node with a new key that goes on for another one, as `tallyctl restore --new-key` makes it. */
#ifndef SIMULATION_CLUSTER_KEY_REPLACEMENT_H
#define SIMULATION_CLUSTER_KEY_REPLACEMENT_H
#include "replica/core/core.h"

/* Check that the heir counts nobody whom the core does not count, because he has voted. Both hold the same blocks; former is the core's key.
 * Nor may the core count him if an earlier version knew him by an older spelling of his number. */
void heir_check(struct core *core, struct core *heir, const struct key_pair *former);

#endif
