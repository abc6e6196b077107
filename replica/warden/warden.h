/* replica/warden/warden.h: the warden: the process that runs this node's member of etcd, which is its child.
 *
 * It reads the list of nodes and the certificates that the state process writes (cluster/files.h), and never sees the node's key.
 * It is a process of its own so that etcd runs on while the state process recovers, and so that it may block. */
#ifndef REPLICA_WARDEN_WARDEN_H
#define REPLICA_WARDEN_WARDEN_H
#include "replica/cluster/warden_status.h"

/* In the child, with the state directory as working directory, and SIGTERM and SIGCHLD blocked: run until SIGTERM, then return
 * the exit code. */
int warden_main(const struct conf *conf, struct warden_status_shm *board);

#endif
