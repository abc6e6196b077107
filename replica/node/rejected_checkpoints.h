/* replica/node/rejected_checkpoints.h: the checkpoints of peers that this node has refused. If it needs one and refuses what it is offered, it
 * is stuck, and people have to help. No I/O. */
#ifndef REPLICA_NODE_REJECTED_CHECKPOINTS_H
#define REPLICA_NODE_REJECTED_CHECKPOINTS_H
#include <stdint.h>

#include "common/base/err.h"
#include "common/request/msg.h"
#include "replica/node/node.h"

/* Zero-initialised: none. */
struct refusals {
    /* Since the start, without those that held nothing new. */
    uint64_t count;
    /* Why the last one was refused, if people have to help, and of which stream. */
    enum node_stuck stuck;
    struct id stream;
    /* When that was, or when a peer went on to offer the same. */
    uint64_t last_ms;
};

/* A checkpoint was refused with one of the errors of core_adopt(), core_adopt_record(), core_adopt_own() or
 * core_adopt_requests(), at this stream. Logged. */
void refusals_add(struct refusals *refusals, enum err err, const struct id *stream,
                  uint64_t now_ms);
/* Forget after NODE_STUCK_MS why the last one was refused: a peer would have offered another. */
void refusals_turn(struct refusals *refusals, uint64_t now_ms);

#endif
