/* replica/control/status_nodes.h: the member "nodes" of the answer to "status" (control.h). */
#ifndef REPLICA_CONTROL_STATUS_NODES_H
#define REPLICA_CONTROL_STATUS_NODES_H
#include <jansson.h>

#include "replica/cluster/cluster.h"

/* JSON's null if the node has no list, or c is NULL. */
json_t *control_nodes(const struct cluster *c, uint64_t now_ms);

#endif
