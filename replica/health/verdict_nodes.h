/* replica/health/verdict_nodes.h: what is wrong with a cluster that tallyctl cluster has made, and with its etcd. Pure. */
#ifndef REPLICA_HEALTH_VERDICT_NODES_H
#define REPLICA_HEALTH_VERDICT_NODES_H
#include "replica/health/verdict.h"

/* What makes a machine ready for a member. Debian's own service would run a second etcd, which nobody needs. */
#define VERDICT_INSTALL_ETCD "systemctl mask etcd && apt-get install -y etcd-server"

typedef void verdict_found(void *arg, enum verdict_word word, const char *what,
                           const char *todo);

/* Give each problem to `found`. A node without a list of nodes has none. */
void verdict_nodes(const json_t *status, verdict_found *found, void *arg);

#endif
