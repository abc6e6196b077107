/* replica/cluster/warden_status.h: memory in which the warden (warden/warden.h) tells the state process how this node's member of etcd is.
 * The master maps it before it forks. */
#ifndef REPLICA_CLUSTER_WARDEN_STATUS_H
#define REPLICA_CLUSTER_WARDEN_STATUS_H
#include "replica/membership/node_report.h"

struct warden_status {
    struct report report;
    char says[400]; /* for people: why the member does not run; "" */
};

struct warden_status_shm;

/* NULL without memory. */
struct warden_status_shm *warden_status_map(void);
/* One process at a time writes: the warden, or the master if none runs. */
void warden_status_publish(struct warden_status_shm *board,
                           const struct warden_status *news);
/* Leaves *news as it is if the warden is writing just now. */
void warden_status_read(const struct warden_status_shm *board,
                        struct warden_status *news);

#endif
