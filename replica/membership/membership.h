/* replica/membership/membership.h: one node's part in keeping the list of nodes: it invites, admits and removes nodes, tells the others,
 * and begins etcd anew if that is needed. No I/O: the disk, the network and the time come from outside, so that the simulator
 * can run it. A change is on disk before it is used or told.
 *
 * A join has two steps. The machine uses the invitation, and gets the list with itself in it. The inviting node adds it to its own
 * list only when that machine's tallyd connects with its own key. So a join that breaks off leaves no dead node in the cluster. */
#ifndef REPLICA_MEMBERSHIP_MEMBERSHIP_H
#define REPLICA_MEMBERSHIP_MEMBERSHIP_H
#include "replica/membership/invitation.h"
#include "replica/membership/join_msg.h"
#include "replica/membership/node_report.h"

enum {
    MEMBERSHIP_TELL_MS = 2000, /* between two messages to each peer, if nothing changes */
    MEMBERSHIP_HEARD_MS =
        5000, /* a node counts as running for so long after its last one */
    /* A node that ran when it was removed stays a peer for so long. It hears of that, stops counting, and sends its last counts. */
    MEMBERSHIP_LINGER_MS = 5000,
};

struct membership_config {
    struct public_key own;
    char name[ROSTER_NAME_SIZE]; /* that this node gets if it begins a cluster */
    /* Both write durably, or leave the file as it was and return an error. */
    enum err (*save_roster)(void *arg, const struct roster *roster);
    enum err (*save_invitations)(void *arg, const struct invitations *list);
    /* Let this node's member of etcd begin this era alone. Durable, too. */
    enum err (*found)(void *arg, uint64_t era);
    /* Send LINK_NODES to a peer. It may be lost. */
    void (*send)(void *arg, const struct public_key *to, const uint8_t *bytes,
                 size_t len);
    void (*random)(void *to, size_t len);
    void *arg;
};

/* What was last heard of a node. */
struct heard {
    struct public_key key;
    struct report report;
    uint64_t last_ms;   /* 0: never */
    uint64_t since_ms;  /* it has been heard without a break since then */
    uint64_t linger_ms; /* it is removed, and stays a peer until then; 0: it does not */
};

/* Zero-initialised, and then config, roster and invitations are set. Others only read it. */
struct membership {
    struct membership_config config;
    struct roster roster;
    struct invitations invitations;
    bool dismissed;                 /* this node was removed, and could not save that */
    struct heard heard[ROSTER_MAX]; /* this node's own report, too */
    size_t heard_count;
    uint64_t changes; /* grows when membership_peers() or the list may be another */
    uint64_t tell_ms; /* when peers are told next */
    /* Since when etcd has needed a new era, and has not worked; 0: it does not, it does. */
    uint64_t anew_ms, idle_ms;
    uint64_t founded_ms; /* when this node last began one; 0: never */
};

struct membership_time {
    uint64_t mono_ms, wall_s;
};

/* ---- looking ---- */

/* True if the node has a list, and is not a live node of it. */
bool membership_is_out(const struct membership *c);
/* Returns NULL if the node was not heard within MEMBERSHIP_HEARD_MS. */
const struct heard *membership_heard(const struct membership *c,
                                     const struct public_key *key, uint64_t now_ms);
/* The other nodes, as [peer NAME] of tally.conf would have them. Returns how many. */
size_t membership_peers(const struct membership *c,
                        struct conf_peer peers[CONF_MEMBERS_MAX]);

/* ---- what people ask for ---- */

/* Remember invitations with these keys. address: this node's, as their words have it.
 * Errors: ERR_REFUSED  this node is out
 *         ERR_RANGE    the cluster would have too many nodes, or too many invitations are open
 *         those of save_invitations() */
enum err membership_invite(struct membership *c, const struct public_key *keys,
                           size_t count, const char *address, uint64_t now_s);
/* Remove these nodes, all or none. One that has used an invitation and has not connected yet can no longer.
 * Errors: those of save_roster() and save_invitations() */
enum err membership_remove(struct membership *c, const struct public_key *keys,
                           size_t count, uint64_t now_ms);
/* Merge a list into this node's.
 * Errors: those of save_roster() */
enum err membership_merge(struct membership *c, const struct roster *other,
                          uint64_t now_ms);

/* ---- machines that join (admission.c) ---- */

/* Answer an application that came with this invitation's key, from this host. cluster: this node's id, or all zero. */
void membership_admit(struct membership *c, const struct public_key *invitation,
                      const struct application *application, const char *host,
                      const struct id *cluster, uint64_t now_s,
                      struct admission *admission);
/* True if the invitation's user has yet to connect, and still may. */
bool membership_awaits(const struct membership *c, const struct invitation *invitation,
                       uint64_t now_s);
/* A node has spoken with this key. If it is awaited, it is in the list from now on.
 * Errors: those of save_roster() */
enum err membership_confirm(struct membership *c, const struct public_key *key,
                            struct membership_time now);

/* ---- peers ---- */

/* Take LINK_NODES.
 * Errors: ERR_MALFORMED, ERR_VERSION, and those of save_roster() */
enum err membership_take(struct membership *c, const struct public_key *from,
                         const uint8_t *bytes, size_t len, uint64_t now_ms);
/* Write LINK_NODES for a removed node. It has only that node's entry. */
void membership_write_farewell(const struct membership *c, const struct public_key *to,
                               struct writer *w);
/* Tell peers what is due. own: this node's report now. Returns when to call again, at the latest. */
uint64_t membership_turn(struct membership *c, const struct report *own, uint64_t now_ms);

#endif
