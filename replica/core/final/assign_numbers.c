#include "replica/core/final/internal.h"

#include "replica/block/mutant.h"

/* This node's next block says it. */
static void note(struct core *core, struct claim *claim, const struct reg *reg,
                 uint64_t revision, bool final, int64_t last)
{
    const struct note n = {.until = reg->until,
                           .last = final ? last : 0,
                           .amount = reg->amount,
                           .revision = revision};
    char text[NOTE_TEXT_MAX];
    struct op op = {.component = COMPONENT_COUNTER,
                    .kind = final ? OP_NUMBERED : OP_UNNUMBERED,
                    .key = claim->item->key,
                    .key_len = claim->item->key_len,
                    .text = text,
                    .id = reg->until.stream,
                    .value = n.last,
                    .before = claim->item->total + claim->item->reserved};

    op.text_len = note_write(&n, text);
    core_gather(core, &op, claim->item);
}

/* Of this node's own history; all zero if it does not know the block, or does not take it for its own, and so did not count that
 * in this life. */
static struct own_position place_of(const struct core *core, const struct position *until)
{
    const struct stream *stream = streams_find(core_streams(core), &until->stream);

    return stream != NULL && stream->own > 0 && !core_may_be_a_copys(core, stream) &&
                   until->number <= stream->end.position.number
               ? (struct own_position){stream->own, until->number}
               : (struct own_position){0};
}

/* What this node knows of its block there: the same, another one, or nothing, as it is too long ago. */
static enum {
    BLOCK_SAME,
    BLOCK_OTHER,
    BLOCK_FORGOTTEN
} look_at_block(const struct core *core, const struct reg *reg)
{
    const struct stream_end *block =
        &core_final(core)->blocks[reg->until.number % FINAL_BLOCKS];

    if (block->position.number != reg->until.number ||
        !id_equal(&block->position.stream, &reg->until.stream))
        return BLOCK_FORGOTTEN;
    return hash_equal(&block->hash, &reg->hash) ? BLOCK_SAME : BLOCK_OTHER;
}

/* The register has a claim that was never noted: its answer was lost, or the process was. */
static void take_unnoted(struct core *core, struct claim *claim,
                         const struct registers_sum *sum)
{
    switch (look_at_block(core, &sum->own)) {
    case BLOCK_OTHER:
        return; /* A copy of this machine claims, too. Its numbers are its own. */
    case BLOCK_FORGOTTEN:
        note(core, claim, &sum->own, sum->own_changed, false, 0);
        return;
    case BLOCK_SAME:
        break;
    }
    if (sum->newest == sum->own_changed || MUTANT(number_later)) {
        note(core, claim, &sum->own, sum->own_changed, true, sum->total);
        core_tell_numbers(core, claim, &sum->own, sum->total);
        claim->look_back = 0;
    } else if (claim->compacted) {
        note(core, claim, &sum->own, sum->own_changed, false, 0);
    } else {
        claim->look_back = sum->own_changed;
        claim->known = false;
    }
}

/* The last claim was of a life of this node that the disk knows nothing of, since it was lost, restored or copied. That life had
 * claimed what was counted before it: so only this run's counts are still to get numbers. */
static void leave_old_counts(struct core *core, struct claim *claim)
{
    static const struct note nothing;
    const struct stream *run = streams_find(core_streams(core), core_run(core));
    size_t before = run != NULL ? run->own - 1 : core_streams(core)->own_count;

    if (before == 0)
        return;
    claims_settle(&core_final(core)->claims, claim->item, &nothing,
                  (struct own_position){
                      before, core_streams(core)->own[before - 1]->end.position.number},
                  false);
}

void core_take_keys(struct core *core, struct asked *asked,
                    const struct registers_sum *sum)
{
    struct claim *claim = asked->claim;
    bool present = sum->known && sum->own.epoch == core_final(core)->epoch;
    struct own_position until;

    claim->known = claim->look_back == 0; /* Else the keys may have changed since. */
    claim->look_back = 0;
    claim->changed = sum->own_changed;
    claim->version = sum->own_version;
    claim->start_version = sum->start_version;
    claim->sum = present ? sum->own.sum : 0;
    claim->started = sum->started && sum->start.epoch == core_final(core)->epoch;
    claim->taken = sum->started ? sum->total : INT64_MIN;
    if (!present)
        return;
    until = place_of(core, &sum->own.until);
    if (until.stream == 0)
        leave_old_counts(core, claim);
    else if (own_position_before(claim->settled, until))
        take_unnoted(core, claim, sum);
}

void core_take_numbers(struct core *core, struct asked *asked,
                       const struct registers_sum *sum)
{
    struct claim *claim = asked->claim;

    claim->changed = sum->own_changed;
    claim->version = sum->own_version;
    claim->sum = sum->own.sum;
    claim->started = true;
    note(core, claim, &sum->own, sum->own_changed, true, sum->total);
    core_tell_numbers(core, claim, &sum->own, sum->total);
}
