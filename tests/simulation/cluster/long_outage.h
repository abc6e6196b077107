/* tests/simulation/cluster/long_outage.h: a node is away for almost all of a history, and the others' disks are too small for the log that it
 * lacks. They have to go on counting. Only histories whose plan has CLUSTER_absent have that. */
#ifndef SIMULATION_CLUSTER_LONG_OUTAGE_H
#define SIMULATION_CLUSTER_LONG_OUTAGE_H
#include "tests/simulation/cluster/cluster.h"

/* Decide whether the history is such a one. Then it has hardly any other fault. */
void absent_draw(struct cluster *c);
void absent_begin(struct cluster *c);
/* EVENT_ABSENT: this node goes. */
void absent_event(struct cluster *c, unsigned node);
/* A count was refused, because the node has no room or is not ready. */
void absent_refused(struct member *m);

#endif
