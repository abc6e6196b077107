/* replica/warden/requests.h: The warden's blocking network client: sends HTTP requests to
 * etcd members, and tests TCP ports of other nodes. Each function runs its whole batch
 * concurrently, and blocks until the batch is done or WARDEN_REQUESTS_TIMEOUT_MS has
 * passed. It returns early if SIGTERM, which the process keeps blocked, becomes
 * pending. */
#ifndef REPLICA_WARDEN_REQUESTS_H
#define REPLICA_WARDEN_REQUESTS_H
#include <jansson.h>

#include "replica/membership/roster.h"

enum { REACH_MS = 1000, REACH_MAX = 2 * ROSTER_MAX };

struct reach;

/* Creates a client that authenticates with the TLS files of cluster/files.h. Returns NULL
 * if out of memory. */
struct reach *reach_new(void);
/* Closes all connections and abandons the requests in flight. */
void reach_forget(struct reach *r);
/* Returns true once SIGTERM has arrived. SIGTERM interrupts only one batch: later ones,
 * such as requests during shutdown, get the full timeout. */
bool reach_is_ending(struct reach *r);

struct question_to_member {
    const char *address; /* "host:port" of the member's node, as in the roster */
    const char *path;
    const char *body; /* POST body; NULL for a GET */
    json_t *answer;   /* owned by the caller; NULL on timeout or error */
};
void reach_ask(struct reach *r, struct question_to_member *list, size_t count);

struct port_try {
    const struct roster_node *node;
    enum roster_port port;
    enum { TRY_OPEN, TRY_REFUSED, TRY_SILENT } result;
};
void reach_try(struct reach *r, struct port_try *list, size_t count);

#endif
