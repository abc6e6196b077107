/* tests/simulation/cluster/standalone_to_cluster_scenario.h: Scenario in which a node starts standalone,
 * joins a cluster through a reload, and is later the only node left. Applies only to
 * plans with CLUSTER_alone. */
#ifndef SIMULATION_CLUSTER_STANDALONE_TO_CLUSTER_SCENARIO_H
#define SIMULATION_CLUSTER_STANDALONE_TO_CLUSTER_SCENARIO_H
#include <stdbool.h>

#include "tests/simulation/cluster/cluster.h"

/* Starts the scenario. All nodes run, but no tally.conf lists a peer, and only node 0
 * gets calls. */
void standalone_begin(struct cluster *c);
/* Handles EVENT_ALONE: adds all peers to this node's tally.conf. If `node` is plan.nodes,
 * instead stops all nodes but a random one for a while. */
void standalone_event(struct cluster *c, unsigned node);
/* Returns true if this node has not joined the cluster yet, and so must get no calls. */
bool standalone_is_unjoined(const struct member *m);
/* Ends the scenario's faults: every node may start, and has etcd in its tally.conf. */
void standalone_calm(struct cluster *c);

/* Runs after the final checks: permanently stops all nodes but one, which must keep
 * serving its callers. */
void standalone_keep_one_node(struct cluster *c);

#endif
