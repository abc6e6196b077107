/* server/master/site_health.h: Handles an HTTP server that has no socket or cannot run:
 * retries the socket, disconnects waiting clients, and reports the cause. */
#ifndef SERVER_MASTER_SITE_HEALTH_H
#define SERVER_MASTER_SITE_HEALTH_H
#include "server/master/master.h"

/* Records that the site's process cannot start or keeps crashing, and disconnects the clients
 * that wait for it, so that they can fail over. */
void site_health_failed(const struct master *m, struct site *site, uint64_t now);
/* Retries missing sockets, and publishes each site's error for tallyctl status. */
void site_health_check(struct master *m, uint64_t now);
/* Returns true while site_health_check() has to be repeated. */
bool site_health_is_degraded(const struct master *m);

#endif
