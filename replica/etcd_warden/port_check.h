/* replica/etcd_warden/port_check.h: Tests whether TCP ports of other nodes accept
 * connections. */
#ifndef REPLICA_ETCD_WARDEN_PORT_CHECK_H
#define REPLICA_ETCD_WARDEN_PORT_CHECK_H
#include "replica/etcd_warden/etcd_http_client.h"

struct port_check {
    const struct roster_node *node;
    enum roster_port port;
    enum { CHECK_OPEN, CHECK_REFUSED, CHECK_TIMED_OUT } result;
    uint32_t rtt_us; /* round-trip time; 0 unless the port is open */
};

/* Runs the checks concurrently. Blocks until all are done, WARDEN_REQUESTS_TIMEOUT_MS has
 * passed or SIGTERM has arrived. */
void port_check_run(struct warden_requests *r, struct port_check *list, size_t count);

#endif
