/* tests/simulation/cluster/long_outage.h: Scenario in which one node is down for almost
 * the whole history, and the other nodes' disks are too small for the log that it misses.
 * They must keep counting. Applies only to plans with CLUSTER_absent. */
#ifndef SIMULATION_CLUSTER_LONG_OUTAGE_H
#define SIMULATION_CLUSTER_LONG_OUTAGE_H
#include "tests/simulation/cluster/cluster.h"

/* Decides whether this history has a long outage. If so, disables most other faults. */
void long_outage_plan(struct cluster *c);
void long_outage_begin(struct cluster *c);
/* Handles EVENT_ABSENT: takes this node down until the fault phase ends. */
void long_outage_event(struct cluster *c, unsigned node);
/* Call when a node refuses a count because it is out of space or not ready. Fails the
 * simulation if it stays out of space for too long. */
void long_outage_check_refusal(struct member *m);

#endif
