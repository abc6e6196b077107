/* replica/peers/agreement.h: what all nodes agree on (core.h). A member agrees to what this node has written once it holds that, and
 * this node holds all that the member held at that moment. Both follow from one HAVE. */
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

enum { AGREEMENT_LACKS = 8 };

/* With one peer. Zero-initialised is none. */
struct agreement {
    struct own_position agreed; /* up to this place of this node's own history */
    /* As an earlier HAVE said: the peer held this node's blocks up to there, and of other streams these blocks, which this node
     * lacked. */
    struct own_position held;
    struct position lacks[AGREEMENT_LACKS];
    size_t count;
    uint64_t heard_ms; /* when that was looked at */
    uint64_t here_ms;  /* when the peer was last here, or first looked for */
    bool whole;        /* `lacks` had all that was lacking */
    bool met;          /* in this run, all was here at some time that the peer held */
    bool newer;        /* there is a later HAVE that was not */
};

/* A HAVE was taken (holdings.c). */
void agreement_heard(struct peer *peer, const struct core *core);
/* In each turn: tell the core. Returns when somebody can be answered: now, or never. */
uint64_t agreement_turn(const struct peers *p, uint64_t now_ms);

#endif
