/* replica/warden/requests.h: how the warden asks members of etcd, and tries other nodes' ports. Each function does all that it is given
 * at once, and blocks until that is done or REACH_MS are over. It returns sooner if SIGTERM, which is blocked, comes meanwhile. */
#ifndef REPLICA_WARDEN_REQUESTS_H
#define REPLICA_WARDEN_REQUESTS_H
#include <jansson.h>

#include "replica/membership/roster.h"

enum { REACH_MS = 1000, REACH_MAX = 2 * ROSTER_MAX };

struct reach;

/* With the certificates of cluster/files.h. NULL without memory. */
struct reach *reach_new(void);
/* End all connections. */
void reach_forget(struct reach *r);
/* True once SIGTERM has come. Later calls take their whole time again. */
bool reach_is_ending(struct reach *r);

struct question_to_member {
    const char *address; /* of its node */
    const char *path;
    const char *body; /* NULL: a GET */
    json_t *answer;   /* the caller's; NULL if none came, or it was an error */
};
void reach_ask(struct reach *r, struct question_to_member *list, size_t count);

struct port_try {
    const struct roster_node *node;
    enum roster_port port;
    enum { TRY_OPEN, TRY_REFUSED, TRY_SILENT } result;
};
void reach_try(struct reach *r, struct port_try *list, size_t count);

#endif
