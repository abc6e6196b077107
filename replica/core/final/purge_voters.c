/* replica/core/final/purge_voters.c: Deletes the voter ids of forgotten votes from etcd,
 * in batches. See struct voter_purge. */
#include "replica/core/final/internal.h"

#include <assert.h>

#include "replica/block/mutant.h"

uint64_t core_forget_due(const struct core *core)
{
    const struct forget *purge = &core_final(core)->forget;

    return purge->step == FORGET_DONE ? UINT64_MAX : purge->due_ms;
}

/* Writes a delete op for each id that the last batch matched. Returns the number of
 * ops. */
static size_t add_delete_ops(struct core *core, struct kv_op *ops)
{
    const struct forget *purge = &core_final(core)->forget;

    assert(purge->found_count <= FINAL_IDS);
    assert(purge->step != FORGET_LOOK || purge->found_count == 0);
    for (size_t i = 0; i < purge->found_count; i++)
        ops[i] = (struct kv_op){.kind = KV_DELETE_ALL,
                                .key = core_id_key(core, &purge->found[i])};
    return purge->found_count;
}

static struct kv_op put_marker_op(struct core *core, const struct id *forgotten)
{
    struct kv_bytes key = core_forgot_key(core);
    struct writer w = final_room(core_final(core));

    assert(!id_is_zero(forgotten));
    write_bytes(&w, forgotten->byte, ID_BYTES);
    return (struct kv_op){
        .kind = KV_PUT, .key = key, .value = final_written(core_final(core), &w)};
}

static struct kv_op read_batch_op(struct core *core)
{
    const struct forget *purge = &core_final(core)->forget;
    struct kv_op op = {
        .kind = KV_GET_ALL, .key = core_id_key(core, NULL), .limit = FINAL_IDS};

    if (purge->began)
        op.after = core_id_key(core, &purge->last);
    return op;
}

bool core_ask_to_forget(struct core *core, struct kv_txn *txn)
{
    struct final *f = core_final(core);
    struct id forgotten;

    if (core_now(core) < core_forget_due(core))
        return false;
    forgotten = core_forgotten_votes(core);
    if (id_is_zero(&forgotten) || MUTANT(keep_voters)) {
        f->forget.step = FORGET_DONE;
        return false;
    }
    txn->then = f->then;
    txn->then_count = add_delete_ops(core, f->then);
    if (f->forget.step == FORGET_LOOK)
        f->then[txn->then_count++] =
            (struct kv_op){.kind = KV_GET, .key = core_forgot_key(core)};
    else if (f->forget.step == FORGET_READ)
        f->then[txn->then_count++] = read_batch_op(core);
    else
        f->then[txn->then_count++] = put_marker_op(core, &forgotten);
    return true;
}

/* Returns true if the purge marker in `found` covers exactly the votes that are now
 * forgotten. */
static bool marker_is_current(const struct core *core, const struct kv_result *found)
{
    const struct id forgotten = core_forgotten_votes(core);

    return found->count > 0 && found->pairs[0].value.len == ID_BYTES &&
           memcmp(found->pairs[0].value.bytes, forgotten.byte, ID_BYTES) == 0;
}

static enum err handle_batch(struct core *core, const struct kv_result *batch)
{
    struct forget *purge = &core_final(core)->forget;

    if (batch->count > FINAL_IDS)
        return ERR_MALFORMED;
    purge->found_count = 0;
    for (size_t i = 0; i < batch->count; i++) {
        if (registers_id_of(&batch->pairs[i].key, &purge->last) != ERR_OK)
            return ERR_MALFORMED;
        purge->began = true;
        if (core_vote_is_forgotten(core, &purge->last))
            purge->found[purge->found_count++] = purge->last;
    }
    purge->step = batch->more ? FORGET_READ : FORGET_MARK;
    return ERR_OK;
}

/* If another vote was forgotten while the request was in flight, the step is back at
 * PURGE_CHECK. The response then cannot match the new set of votes, and the scan starts
 * over. */
enum err core_take_forgotten(struct core *core, const struct kv_answer *response)
{
    struct forget *purge = &core_final(core)->forget;
    const struct kv_result *last;

    assert(purge->step != FORGET_DONE);
    if (response->result_count == 0)
        return ERR_MALFORMED;
    last = &response->results[response->result_count - 1];
    purge->due_ms =
        core_now(core) +
        (core_final(core)->claims.open != NULL ? FINAL_FORGET_BUSY_MS : FINAL_FORGET_MS);
    if (purge->step == FORGET_READ)
        return handle_batch(core, last);
    purge->step = purge->step == FORGET_MARK || marker_is_current(core, last)
                      ? FORGET_DONE
                      : FORGET_READ;
    return ERR_OK;
}
