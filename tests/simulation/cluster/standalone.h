/* tests/simulation/cluster/standalone.h: a node that begins alone, becomes part of a cluster by a reload, and is the last one left later. Only
 * histories whose plan has CLUSTER_alone have that. */
#ifndef SIMULATION_CLUSTER_STANDALONE_H
#define SIMULATION_CLUSTER_STANDALONE_H
#include <stdbool.h>

#include "tests/simulation/cluster/cluster.h"

/* Node 0 alone is called at first. The others run, too, and no tally.conf names another node. */
void alone_begin(struct cluster *c);
/* EVENT_ALONE: the tally.conf of this node changes. */
void alone_event(struct cluster *c, unsigned node);
/* True if callers do not know of this node yet. */
bool alone_is_unknown(const struct member *m);
/* Each tally.conf names all nodes, and etcd. */
void alone_calm(struct cluster *c);

/* All is over, and was checked: now all nodes but one are gone for good. Callers of that one go on. */
void alone_last(struct cluster *c);

#endif
