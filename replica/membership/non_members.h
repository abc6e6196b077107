/* replica/membership/non_members.h: talks with those at the peers' port who are known and are no peers. No I/O.
 *   the key of an invitation  may apply, and is answered
 *   a node that is awaited    becomes a peer by its first message
 *   a removed node            is told so, since it may have been away at that time
 * Anybody else is a stranger, and hears nothing. */
#ifndef REPLICA_MEMBERSHIP_NON_MEMBERS_H
#define REPLICA_MEMBERSHIP_NON_MEMBERS_H
#include "replica/link/link.h"
#include "replica/membership/membership.h"

enum { NON_MEMBERS_MAX = 2 * INVITATIONS_MAX + ROSTER_MAX };

/* Zero-initialised, and then the first three members are set. */
struct non_members {
    struct membership *council;
    const struct crypto *crypto;
    const struct key_pair *key;
    struct link *link[NON_MEMBERS_MAX];
    size_t next; /* the place of the next new link */
};

/* A message that no peer has sealed. */
struct visit {
    uint8_t *bytes; /* opened in place */
    size_t len;
    const char *host;  /* from where it came */
    struct id cluster; /* this node's id, or all zero */
    struct membership_time now;
    /* Send a sealed message back over the same connection. */
    void (*answer)(void *arg, const uint8_t *bytes, size_t len);
    void *arg;
};

/* Returns false if it is a stranger's message, or one that is played back. */
bool non_members_take(struct non_members *g, const struct visit *visit);
void non_members_clear(struct non_members *g);

#endif
