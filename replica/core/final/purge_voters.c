#include "replica/core/final/internal.h"

#include "replica/block/mutant.h"

uint64_t core_forget_due(const struct core *core)
{
    const struct forget *g = &core_final(core)->forget;

    return g->step == FORGET_DONE ? UINT64_MAX : g->due_ms;
}

/* Returns how many operations that takes. */
static size_t put_deletes(struct core *core, struct kv_op *ops)
{
    const struct forget *g = &core_final(core)->forget;

    for (size_t i = 0; i < g->found_count; i++)
        ops[i] =
            (struct kv_op){.kind = KV_DELETE_ALL, .key = core_id_key(core, &g->found[i])};
    return g->found_count;
}

static struct kv_op mark(struct core *core, const struct id *votes)
{
    struct kv_bytes key = core_forgot_key(core);
    struct writer w = final_room(core_final(core));

    write_bytes(&w, votes->byte, ID_BYTES);
    return (struct kv_op){
        .kind = KV_PUT, .key = key, .value = final_written(core_final(core), &w)};
}

static struct kv_op read_next(struct core *core)
{
    const struct forget *g = &core_final(core)->forget;
    struct kv_op op = {
        .kind = KV_GET_ALL, .key = core_id_key(core, NULL), .limit = FINAL_IDS};

    if (g->began)
        op.after = core_id_key(core, &g->last);
    return op;
}

bool core_ask_to_forget(struct core *core, struct kv_txn *txn)
{
    struct final *f = core_final(core);
    struct id votes;

    if (core_now(core) < core_forget_due(core))
        return false;
    votes = core_forgotten_votes(core);
    if (id_is_zero(&votes) || MUTANT(keep_voters)) {
        f->forget.step = FORGET_DONE;
        return false;
    }
    txn->then = f->then;
    txn->then_count = put_deletes(core, f->then);
    if (f->forget.step == FORGET_LOOK)
        f->then[txn->then_count++] =
            (struct kv_op){.kind = KV_GET, .key = core_forgot_key(core)};
    else if (f->forget.step == FORGET_READ)
        f->then[txn->then_count++] = read_next(core);
    else
        f->then[txn->then_count++] = mark(core, &votes);
    return true;
}

/* True if this node has removed the voters of all these votes. */
static bool is_done(const struct core *core, const struct kv_result *found)
{
    const struct id votes = core_forgotten_votes(core);

    return found->count > 0 && found->pairs[0].value.len == ID_BYTES &&
           memcmp(found->pairs[0].value.bytes, votes.byte, ID_BYTES) == 0;
}

static enum err take_ids(struct core *core, const struct kv_result *read)
{
    struct forget *g = &core_final(core)->forget;

    if (read->count > FINAL_IDS)
        return ERR_MALFORMED;
    g->found_count = 0;
    for (size_t i = 0; i < read->count; i++) {
        if (registers_id_of(&read->pairs[i].key, &g->last) != ERR_OK)
            return ERR_MALFORMED;
        g->began = true;
        if (core_vote_is_forgotten(core, &g->last))
            g->found[g->found_count++] = g->last;
    }
    g->step = read->more ? FORGET_READ : FORGET_MARK;
    return ERR_OK;
}

/* If another vote was forgotten meanwhile, it has to look again, and the answer does not matter. */
enum err core_take_forgotten(struct core *core, const struct kv_answer *answer)
{
    struct forget *g = &core_final(core)->forget;
    const struct kv_result *last;

    if (answer->result_count == 0)
        return ERR_MALFORMED;
    last = &answer->results[answer->result_count - 1];
    g->due_ms =
        core_now(core) +
        (core_final(core)->claims.open != NULL ? FINAL_FORGET_BUSY_MS : FINAL_FORGET_MS);
    if (g->step == FORGET_READ)
        return take_ids(core, last);
    g->step = g->step == FORGET_MARK || is_done(core, last) ? FORGET_DONE : FORGET_READ;
    return ERR_OK;
}
