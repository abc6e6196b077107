/* replica/cluster/warden_status.h: memory in which the warden (warden/warden.h) tells the state process how this node's member of etcd is.
 * The master maps it before it forks. */
#ifndef REPLICA_CLUSTER_WARDEN_STATUS_H
#define REPLICA_CLUSTER_WARDEN_STATUS_H
#include "replica/membership/node_report.h"

struct warden_news {
    struct report report;
    char says[400]; /* for people: why the member does not run; "" */
};

struct warden_board;

/* NULL without memory. */
struct warden_board *warden_board_map(void);
/* One process at a time writes: the warden, or the master if none runs. */
void warden_board_tell(struct warden_board *board, const struct warden_news *news);
/* Leaves *news as it is if the warden is writing just now. */
void warden_board_look(const struct warden_board *board, struct warden_news *news);

#endif
