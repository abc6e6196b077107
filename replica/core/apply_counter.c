#include "replica/core/core.h"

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

    core_forget_claim(core, requests_leaving(core->requests));
    core_remember_claim(core, requests_add(core->requests, &request), op->epoch);
}

/* What a peer gave back of a stream that this disk has lost is before everything that this node knows of itself: its
 * ids are known, but tell nothing of how far back the memory reaches. */
static struct own_position place_of(const struct origin *from)
{
    const uint64_t own = from->stream->own;

    return own > 0 ? (struct own_position){own, from->at.number}
                   : (struct own_position){0};
}

/* True if this node took a count back in a life of which its disk knows nothing, and holds the count. */
static bool is_known_repeat(const struct core *core, const struct stream *stream,
                            const struct op *op)
{
    return (op->kind == OP_REPEATED || op->kind == OP_OUTVOTED) &&
           core_own_key(core, &stream->key) &&
           requests_find(core->requests, &op->id) != NULL;
}

/* So that a request that is asked again gets its answer also after a restart. */
static void remember_own(struct core *core, const struct op *op, struct item *item,
                         const struct origin *from)
{
    struct op own = *op;

    if (!from->claimed)
        own.epoch = 0; /* No number is to come for it. */
    core_remember(core, &own, item, place_of(from));
    /* What this node said while it was alone stays FINAL, though its place no longer tells. */
    if (from->stream->own == 0 && !from->stream->provisional)
        requests_find(core->requests, &op->id)->state = NUMBER_FINAL;
}

bool core_apply_to_counter(struct core *core, const struct op *op,
                           const struct origin *from)
{
    struct item *item = counters_apply(core_counters(core), op, from->here);

    if (item == NULL || (op_format(op) > 0 && !core_apply_vote(core, op, from)))
        return false;
    core_hear_note(core, op);
    if (!core->adopting)
        shared_requests_apply(core->known, op, item, vote_origin(&from->at.stream));
    if ((from->claimed || is_known_repeat(core, from->stream, op)) &&
        !core_claim_op(core, op, item, place_of(from)))
        return false;
    if (!op_counts(op))
        return true;
    if (core_own_key(core, from->node) && !from->here && !core->adopting &&
        (from->stream->own > 0 || !MUTANT(forget_lost)))
        remember_own(core, op, item, from);
    core->ops++;
    return true;
}
