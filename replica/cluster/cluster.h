/* replica/cluster/cluster.h: who the state process's peers are, and which etcd it asks.
 *
 * If the state directory has a list of nodes, that list says it, and Tally runs etcd itself unless [etcd] names an endpoint.
 * Otherwise tally.conf says it. The rules are in membership/; this file gives them the disk, the network and the clock. */
#ifndef REPLICA_CLUSTER_CLUSTER_H
#define REPLICA_CLUSTER_CLUSTER_H
#include "replica/cluster/warden_status.h"
#include "replica/membership/non_members.h"
#include "replica/net/network.h"

/* What tally.conf says, or what is in force. */
struct cluster_settings {
    char listen[CONF_ADDRESS_MAX + 1]; /* for peers; "": nowhere */
    unsigned copies;
    struct conf_etcd etcd;
    size_t count;
    struct conf_peer peers[CONF_MEMBERS_MAX];
};

/* The state process has one. control/cluster.c and control/status_nodes.c use its members, too. */
struct cluster {
    struct key_pair key;
    struct membership council;
    struct non_members guests;
    struct cluster_settings written; /* in tally.conf */
    const struct warden_status_shm *board;
    struct warden_status news;
    struct core *core;       /* NULL until the node is open */
    struct network *network; /* NULL until it is */
    uint64_t followed;       /* council.changes at the last cluster_settings() */
    bool certified;          /* the files for TLS are as the list asks */
    bool enters;             /* an entry was noted (join.h) */
    uint64_t looked_ms;      /* when the last turn was */
    size_t connected;        /* peers, at the last turn */
    /* For each peer of the network: since when this node's own connection to it has been down; 0: it is up. */
    uint64_t unreached_ms[PEERS_MAX];
    uint64_t doubt_ms, epoch_ms; /* since when etcd is doubted; when an epoch was begun */
};

/* Read the files. name: as tally.conf has it. *c is all zero, and stays where it is.
 * Errors: ERR_MALFORMED  the list cannot be used: logged with what to do */
enum err cluster_open(struct cluster *c, const struct key_pair *key, const char *name,
                      const struct warden_status_shm *board);
/* This node's name: the list's, or else tally.conf's. */
void cluster_name(const struct cluster *c, char name[ROSTER_NAME_SIZE]);

/* False if a list cannot be used, though it can be read. */
bool cluster_has_good_keys(const struct roster *roster);

bool cluster_has_list(const struct cluster *c);
/* True if the node has no list, and tally.conf names other nodes. */
bool cluster_is_by_hand(const struct cluster *c);
/* True if Tally runs etcd for this node. */
bool cluster_runs_etcd(const struct cluster *c);

/* True if the next function may say something else than the last time, though tally.conf is the same. */
bool cluster_has_changed(const struct cluster *c);
void cluster_settings(struct cluster *c, struct cluster_settings *settings);
/* After each network_set(). */
void cluster_set_network(struct cluster *c, struct network *network);

/* For network_config, with the cluster as their argument. */
void cluster_take_nodes(void *arg, const struct public_key *from,
                        const struct link_message *message, uint64_t now_ms);
bool cluster_take_guest(void *arg, const struct network_guest *guest);

/* After network_turn(): tell peers, and begin etcd or its numbers anew if that is due. Returns when to commit and call again. */
uint64_t cluster_turn(struct cluster *c, uint64_t now_ms);

#endif
