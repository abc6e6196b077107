/* replica/cluster/gap_exchange.h: Tracks the gaps that each peer passes on (dir/gap_files.h), and lets
 * a new or restored node learn them. The working directory must be the state directory.
 *
 * A node announces a digest of its list, and a peer requests the list when the digest changes. The
 * list stays in memory, except at a node that is getting its history from others. That node stores
 * the list of each present member once, as soon as the member has no gap that may still close.
 *
 * A LINK_GAPS is a u8 type: 1 requests the list, and 2 is followed by it, as lines of `gaps`. */
#ifndef REPLICA_CLUSTER_GAP_EXCHANGE_H
#define REPLICA_CLUSTER_GAP_EXCHANGE_H
#include "replica/dir/gap_list.h"
#include "replica/peers/gap_link.h"

/* A value of learns_since_ms that includes all history. A stamp cannot store a smaller one. */
enum { GAP_EXCHANGE_ALL_MS = 1000 };

struct gap_partner {
    struct peer_config config;
    uint64_t announced; /* the digest in its last HAVE, or 0 */
    bool has_announced; /* in this run, or while its gaps had yet to be learned */
    struct gap_list gaps;
    uint64_t digest; /* of `gaps`; 0 until they have arrived */
    bool wants_list;
    uint64_t retry_ms; /* the earliest time of the next request, or attempt to learn */
    /* Its gaps that end after this time have yet to be learned. It is 0 if there are none. */
    uint64_t learns_since_ms;
};

/* Zero-initialize it. */
struct gap_exchange {
    struct gap_list fetched; /* those that came with fetched history */
    struct gap_list shared;
    uint64_t digest;          /* of `shared`; 0 if the files have to be read again */
    bool is_arriving;         /* GAP_STAMP_ARRIVING exists */
    uint64_t learns_since_ms; /* for the peers of the first turn */
    struct gap_partner partner[PEERS_MAX];
    size_t partners;
};

struct gap_exchange_view {
    struct peers *peers; /* NULL if the node has none */
    bool is_settled;     /* the node has recorded the gaps of its last join and restore */
    bool is_new; /* it will get all its history from the peers that this turn adds */
    uint64_t mono_ms;
};

/* learns_since_ms is the time from which the node lacks the history that its peers will send, or 0. */
void gap_exchange_start(struct gap_exchange *x, uint64_t learns_since_ms);
/* Call it in each turn of the event loop, after the network's. */
void gap_exchange_turn(struct gap_exchange *x, const struct gap_exchange_view *view);
/* Makes the next turn read the files again. */
void gap_exchange_reload(struct gap_exchange *x);
/* Takes over the list. */
void gap_exchange_set_fetched(struct gap_exchange *x, struct gap_list fetched);
void gap_exchange_clear(struct gap_exchange *x);

/* Returns true if partner->gaps is what the peer passes on at present. */
bool gap_partner_is_current(const struct gap_partner *partner);

#endif
