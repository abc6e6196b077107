/* replica/core/apply_counter.c: Applies a counter op, and updates the deduplication
 * tables and the claims for FINAL numbers. */
#include "replica/core/core.h"

#include <assert.h>

#include "replica/block/mutant.h"
#include "replica/core/parts.h"

void core_remember(struct core *core, const struct op *op, struct item *item,
                   struct own_position place)
{
    struct request request = {.id = op->id,
                              .item = item,
                              .value = op->value,
                              .number = op->before + op->value,
                              .place = place,
                              .shared = op->kind == OP_ADD_SHARED ||
                                        (op->kind == OP_VOTE && op->epoch > 0)};

    assert(op_is_count(op));
    core_untrack_request(core, requests_leaving(core->requests));
    core_track_request(core, requests_add(core->requests, &request), op->epoch);
}

/* Returns the block's position in this node's own history. A stream that this disk lost
 * and a peer sent back gets {0, 0}: its request ids are remembered, but they say nothing
 * about how far back the deduplication table is complete. */
static struct own_position own_position_of(const struct origin *from)
{
    const uint64_t own = from->stream->own;

    return own > 0 ? (struct own_position){own, from->at.number}
                   : (struct own_position){0};
}

/* Returns true if this node's key signed the op, and the op reverts a count that is in
 * the deduplication table. This catches ops from a run that this disk has no record
 * of. */
static bool reverts_remembered_count(const struct core *core, const struct stream *stream,
                                     const struct op *op)
{
    return (op->kind == OP_REPEATED || op->kind == OP_OUTVOTED) &&
           core_own_key(core, &stream->key) &&
           requests_find(core->requests, &op->id) != NULL;
}

/* Rebuilds a deduplication entry from the log, so that a retry returns the original
 * result even after a restart. */
static void remember_own(struct core *core, const struct op *op, struct item *item,
                         const struct origin *from)
{
    struct op own = *op;

    /* count_new() has already remembered the counts that this run sealed. */
    assert(!from->sealed_here);
    /* This count will not get a FINAL number from etcd. */
    if (!from->claimed)
        own.epoch = 0;
    core_remember(core, &own, item, own_position_of(from));
    /* A number given out while this node had no peers stays FINAL. Record that
     * explicitly, because position {0, 0} no longer identifies the stream. */
    if (from->stream->own == 0 && !from->stream->provisional)
        requests_find(core->requests, &op->id)->state = NUMBER_FINAL;
}

bool core_apply_to_counter(struct core *core, const struct op *op,
                           const struct origin *from)
{
    struct item *item = counters_apply(core_counters(core), op, from->sealed_here);

    if (item == NULL || (op_format(op) > 0 && !core_apply_vote(core, op, from)))
        return false;
    core_observe_assignment(core, op);
    if (!core->adopting)
        shared_requests_apply(core->known, op, item, vote_origin(&from->at.stream));
    if ((from->claimed || reverts_remembered_count(core, from->stream, op)) &&
        !core_apply_to_claims(core, op, item, own_position_of(from)))
        return false;
    if (!op_is_count(op))
        return true;
    if (core_own_key(core, from->node) && !from->sealed_here && !core->adopting &&
        (from->stream->own > 0 || !MUTANT(forget_lost)))
        remember_own(core, op, item, from);
    core->ops++;
    return true;
}
