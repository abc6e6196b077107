#include "replica/core/final/internal.h"

#include <string.h>

#include "replica/block/mutant.h"

/* The block that gathers is one of the new epoch, which gives its counts their numbers. Without memory they keep the provisional
 * ones. */
static void claim_gathered(struct core *core)
{
    const struct id *id;
    struct op op;

    for (size_t i = 0; (id = core_gathered_op(core, i, &op.kind)) != NULL; i++) {
        struct request *request =
            op_counts(&op) ? requests_find(core_requests(core), id) : NULL;

        if (request == NULL)
            continue;
        /* Any node may be asked for a voter. The block will say that he was counted in the epoch. */
        request->shared = request->shared || op.kind == OP_VOTE;
        claims_remember(&core_final(core)->claims, request);
    }
}

void core_hear(struct core *core, enum giver_event event)
{
    enum giver *giver = &core_final(core)->giver, next = giver_row(*giver)->next[event];

    core_final(core)->changed = core_final(core)->changed || next != *giver;
    *giver = next;
}

void core_enter_epoch(struct core *core, uint64_t epoch)
{
    struct final *f = core_final(core);

    if (epoch <= f->epoch)
        return;
    claims_clear(&core_final(core)->claims);
    f->epoch = epoch;
    f->entered_ms = core_now(core);
    f->drawn = f->seen = 0;
    f->looked = f->here_known = f->store_noted = f->store_doubted = false;
    f->store_term =
        0; /* The last epoch may have ended because etcd is another one now. */
    f->here = f->here_ms = f->later_ms = 0;
    core_hear(core, HEARD_EPOCH);
    f->changed = true; /* Callers no longer wait for a number of the last epoch. */
    f->shared.repeat_count = f->shared.asked = 0;
    f->shared.knows_older = false;
    f->forget = (struct forget){.step = FORGET_LOOK};
    claim_gathered(core);
}

uint64_t core_epoch(const struct core *core)
{
    return core_final(core)->epoch;
}

void core_heard_epoch(struct core *core, uint64_t epoch)
{
    /* A claim covers whole blocks, and has room for FINAL_IDS voters and requests that may reach several nodes. Of a block that has
     * begun to gather outside of any epoch there may be more of them: then the peer's next message is soon enough. */
    if (core_gathered_ids(core) <= FINAL_IDS)
        core_enter_epoch(core, epoch);
}

void core_enter_epochs(struct core *core)
{
    for (const struct stream *s = core_streams(core)->newest; s != NULL; s = s->older)
        core_enter_epoch(core, s->epoch);
}

/* The stream with a block of the epoch by the node with this key; NULL: none is held. */
static const struct stream *entry_of(const struct core *core,
                                     const struct public_key *key)
{
    /* Of a stream that forks, others may hold another block in place of the one that says it. */
    for (const struct stream *s = core_streams(core)->open; s != NULL; s = s->open_after)
        if (s->epoch == core_final(core)->epoch && !s->frozen &&
            memcmp(s->key.byte, key->byte, sizeof key->byte) == 0)
            return s;
    return NULL;
}

bool core_has_entered(const struct core *core, const struct public_key *key)
{
    return entry_of(core, key) != NULL;
}

bool core_holds_all_of(const struct core *core, size_t member)
{
    const struct stream *entry = entry_of(core, &core_trusted(core)[member]);
    const enum core_member state = core_final(core)->member[member];

    return MUTANT(trust_members) ||
           (entry != NULL &&
            (state == MEMBER_TOLD ||
             (state == MEMBER_AWAY && streams_hold_before(core_streams(core), entry))));
}

bool core_must_seal(const struct core *core)
{
    /* This run leaves a stream that somebody else has written to: the next stream says it. */
    return core_final(core)->epoch > 0 && core_has_joined(core) &&
           core_status(core) == STATUS_PROVISIONAL && !core_stream_lost(core) &&
           !core_has_entered(core, &core_keys(core)->public);
}

void core_hear_note(struct core *core, const struct op *op)
{
    struct final *f = core_final(core);
    struct note note;

    if (op->kind != OP_NUMBERED || op->epoch != f->epoch ||
        note_read(&op->id, op->value, op->text, op->text_len, &note) != ERR_OK)
        return;
    core_hear(core, HEARD_NUMBER);
    if (note.revision > f->seen)
        f->seen = note.revision;
}

void core_keep_block(struct core *core, const struct stream_end *end)
{
    core_final(core)->blocks[end->position.number % FINAL_BLOCKS] = *end;
}

static void take_note(struct core *core, const struct op *op, struct item *item)
{
    struct final *f = core_final(core);
    const struct stream *stream = streams_find(core_streams(core), &op->id);
    struct note note;

    if (note_read(&op->id, op->value, op->text, op->text_len, &note) != ERR_OK ||
        stream == NULL || stream->own == 0)
        return;
    claims_settle(&core_final(core)->claims, item, &note,
                  (struct own_position){stream->own, note.until.number},
                  op->kind == OP_NUMBERED);
    f->changed = true;
}

/* A request is remembered while its count may be taken back. Where it is not, the count was of a life of which this disk knows
 * nothing, and is in no claim. */
static void take_back(struct core *core, const struct op *op)
{
    struct request *request = requests_find(core_requests(core), &op->id);
    struct first first;

    if (request == NULL || op_first(op, &first) != ERR_OK)
        return;
    claims_take_back(&core_final(core)->claims, request, op->value != 0, &first);
    core_final(core)->changed = true;
}

bool core_claim_op(struct core *core, const struct op *op, struct item *item,
                   struct own_position place)
{
    if (op_counts(op))
        return claims_add(&core_final(core)->claims, item, op->value, place);
    if (op->kind == OP_NUMBERED || op->kind == OP_UNNUMBERED)
        take_note(core, op, item);
    if (op->kind == OP_REPEATED || op->kind == OP_OUTVOTED)
        take_back(core, op);
    return true;
}

/* ---- a new one ---- */

/* An epoch is a generation (16 bits), what tells it from others that are drawn at the same time (16 bits), and the cluster's
 * name in etcd (32 bits), which the first epoch draws and all later ones keep. */
enum { EPOCH_GENERATION = 48, EPOCH_DRAW = 32 };

bool core_all_have_entered(const struct core *core)
{
    for (size_t i = 0; i < core_final(core)->members; i++)
        if (!core_holds_all_of(core, i))
            return false;
    return core_has_entered(core, &core_keys(core)->public);
}

void core_draw_epoch_after(struct core *core, uint64_t epoch)
{
    const uint8_t *random = core_run(core)->byte;
    uint64_t generation = (epoch >> EPOCH_GENERATION) + 1,
             draw = (uint64_t)random[0] << 8 | random[1],
             name = core_final(core)->epoch & UINT32_MAX;

    if (generation > UINT16_MAX)
        return;
    for (size_t i = 0; i < sizeof(uint32_t) && core_final(core)->epoch == 0; i++)
        name = name << 8 | random[2 + i];
    core_enter_epoch(core, generation << EPOCH_GENERATION | draw << EPOCH_DRAW | name);
    core_final(core)->drawn = core_final(core)->epoch;
}

void core_new_epoch(struct core *core)
{
    core_draw_epoch_after(core, core_final(core)->epoch);
}

/* Two clusters that have met have one epoch from then on. It was opened by those of one alone, so their counters do not begin above
 * the numbers that the others have given: a later one does. */
void core_unite_epochs(struct core *core)
{
    const struct stream *own = streams_last_own(core_streams(core));

    if (core_final(core)->epoch > 0 && own != NULL && own->epoch > 0 &&
        core_has_joined(core) &&
        (uint32_t)own->epoch != (uint32_t)core_final(core)->epoch)
        core_new_epoch(core);
}
