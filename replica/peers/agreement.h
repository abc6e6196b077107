/* replica/peers/agreement.h: Tracks how far each peer agrees on this node's own blocks
 * (see core_set_agreed()). A peer agrees on a block once it holds that block, and this node
 * holds everything that the peer held at that moment. One HAVE message, the peer's
 * version vector, establishes both. */
#ifndef REPLICA_PEERS_AGREEMENT_H
#define REPLICA_PEERS_AGREEMENT_H
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "common/base/id.h"
#include "replica/tables/own_position.h"

struct core;
struct peer;
struct peers;

enum { AGREEMENT_MISSING_MAX = 8 };

/* The state of agreement with one peer. Zero-initialized, nothing is agreed. */
struct agreement {
    struct own_position agreed; /* last of this node's blocks on which the peer agrees */
    /* The peer's pending HAVE message (its stream positions), which is not necessarily
     * the latest. According to it, the peer holds this node's blocks up to `held`, and
     * also the `count` stream positions in `missing`, which this node has yet to
     * receive. */
    struct own_position held;
    struct position missing[AGREEMENT_MISSING_MAX];
    size_t count;
    uint64_t pending_ms;   /* when this node began to wait for the blocks in `missing` */
    uint64_t reachable_ms; /* when the peer was last reachable, or first checked */
    bool complete;         /* `missing` did not overflow */
    /* At some time since startup, this node held everything that the peer held. */
    bool caught_up;
    /* the peer has reported newer positions than `held` and `missing` reflect */
    bool has_newer;
};

/* Call after a HAVE message (the peer's stream positions) has been processed
 * (holdings.c). */
void agreement_on_have(struct peer *peer, const struct core *core);
/* Reports to the core how far the peers agree, and which of them are silent. Call in
 * every event loop iteration. Returns now_ms if a waiting response can now be sent, and
 * otherwise UINT64_MAX. */
uint64_t agreement_update(const struct peers *p, uint64_t now_ms);

#endif
