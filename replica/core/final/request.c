#include "replica/core/final/internal.h"

#include <assert.h>
#include <string.h>

#include "replica/block/mutant.h"

/* ---- the request ---- */

/* What both a READ and a CLAIM that fails tell. Returns how many operations that takes. */
static size_t put_reads(struct core *core, struct kv_op *ops)
{
    struct final *f = core_final(core);

    ops[READ_EPOCH] = (struct kv_op){.kind = KV_GET, .key = core_epoch_key(core)};
    ops[READ_MEMBERS] = (struct kv_op){.kind = KV_GET, .key = core_members_key(core)};
    ops[READ_HERE] = (struct kv_op){.kind = KV_GET, .key = core_here_key(core)};
    for (size_t i = 0; i < f->count; i++)
        ops[i + READS] =
            (struct kv_op){.kind = KV_GET_ALL,
                           .key = core_counter_key(core, f->list[i].claim->item, false),
                           .revision = f->list[i].claim->look_back};
    return f->count + READS;
}

static void ask_read(struct core *core, struct kv_txn *txn)
{
    core_final(core)->asked = ASKED_READ;
    txn->then = core_final(core)->then;
    txn->then_count = put_reads(core, core_final(core)->then);
}

/* The members that etcd has named, for its key. */
static struct kv_op put_members(struct core *core)
{
    struct final *f = core_final(core);
    struct kv_bytes key = core_members_key(core);
    struct writer w = final_room(f);

    f->store.epoch = f->epoch;
    kv_members_put(&f->store, &w);
    return (struct kv_op){.kind = KV_PUT, .key = key, .value = final_written(f, &w)};
}

/* Unless another node has put others since. The next READ tells. */
static void ask_note(struct core *core, struct kv_txn *txn)
{
    struct final *f = core_final(core);

    f->asked = ASKED_NOTE;
    f->then[0] = put_members(core);
    f->compares[0] = (struct kv_compare){
        .key = f->then[0].key, .test = KV_VERSION_IS, .version = f->noted_version};
    txn->compares = f->compares;
    txn->then = f->then;
    txn->compare_count = txn->then_count = 1;
    f->here_known = false;
}

/* Above all that was said, counted or claimed before this epoch. */
static int64_t start_of(const struct core *core, const struct claim *claim)
{
    const struct numbering *n = &claim->item->numbering;
    int64_t start = claim->item->total;

    if (n->epoch == core_final(core)->epoch)
        start = (int64_t)((uint64_t)start - (uint64_t)n->since);
    if (n->noted_epoch > 0 && n->last > start && !MUTANT(start_unnoted))
        start = n->last;
    return claim->taken > start && !MUTANT(start_untaken) ? claim->taken : start;
}

static void put_claim(struct core *core, struct asked *asked, struct kv_txn *txn)
{
    struct final *f = core_final(core);
    struct claim *claim = asked->claim;
    struct kv_bytes all = core_counter_key(core, claim->item, false),
                    own = core_counter_key(core, claim->item, true);
    const struct reg reg = {.epoch = f->epoch,
                            .sum = asked->sum,
                            .amount = asked->amount,
                            .until = asked->until.position,
                            .hash = asked->until.hash};
    struct writer w;

    f->compares[txn->compare_count++] =
        (struct kv_compare){.key = own, .test = KV_VERSION_IS, .version = claim->version};
    if (!claim->started) {
        const struct reg_start start = {f->epoch, start_of(core, claim)};

        f->compares[txn->compare_count++] = (struct kv_compare){
            .key = all, .test = KV_VERSION_IS, .version = claim->start_version};
        w = final_room(f);
        registers_put_start(&start, &w);
        f->then[txn->then_count++] =
            (struct kv_op){.kind = KV_PUT, .key = all, .value = final_written(f, &w)};
    }
    w = final_room(f);
    registers_put(&reg, &w);
    f->then[txn->then_count++] =
        (struct kv_op){.kind = KV_PUT, .key = own, .value = final_written(f, &w)};
    f->then[txn->then_count++] = (struct kv_op){.kind = KV_GET_ALL, .key = all};
}

static void ask_claim(struct core *core, struct kv_txn *txn)
{
    struct final *f = core_final(core);
    struct kv_bytes here;

    f->asked = ASKED_CLAIM;
    txn->compares = f->compares;
    txn->then = f->then;
    txn->otherwise = f->otherwise;
    f->compares[txn->compare_count++] =
        (struct kv_compare){.key = core_epoch_key(core),
                            .test = KV_VALUE_IS,
                            .value = core_epoch_value(core)};
    here = core_here_key(core);
    f->compares[txn->compare_count++] =
        (struct kv_compare){.key = here, .test = KV_VERSION_IS, .version = f->here};
    f->then[txn->then_count++] =
        (struct kv_op){.kind = KV_PUT, .key = here, .value = core_epoch_value(core)};
    for (size_t i = 0; i < f->count; i++) {
        struct asked *asked = &f->list[i];

        asked->starts = !asked->claim->started;
        asked->sum = (int64_t)((uint64_t)asked->claim->sum + (uint64_t)asked->amount);
        put_claim(core, asked, txn);
    }
    txn->otherwise_count = put_reads(core, f->otherwise);
    core_tell_ids(core, txn);
}

static void ask_open(struct core *core, uint64_t version, struct kv_txn *txn)
{
    struct final *f = core_final(core);
    struct kv_bytes key = core_epoch_key(core);

    f->asked = ASKED_OPEN;
    f->compares[0] =
        (struct kv_compare){.key = key, .test = KV_VERSION_IS, .version = version};
    f->then[0] =
        (struct kv_op){.kind = KV_PUT, .key = key, .value = core_epoch_value(core)};
    /* A copy of etcd that has this epoch also names the members. So it shows if one of them was started anew alone. */
    f->then[1] = put_members(core);
    txn->compares = f->compares;
    txn->then = f->then;
    txn->compare_count = 1;
    txn->then_count = MUTANT(note_later) ? 1 : 2;
    f->drawn = 0; /* Once, whatever becomes of it. */
}

/* True if there is room for the counter in the request. */
static bool add_asked(struct core *core, struct claim *claim, bool claims)
{
    struct final *f = core_final(core);
    struct asked *asked = &f->list[f->count];
    size_t ops = 3 * (f->count + 1) + f->shared.told_count;

    if (f->count == FINAL_COUNTERS || (claims && ops > FINAL_OPS))
        return false;
    *asked = (struct asked){.claim = claim,
                            .changed = claim->changed,
                            .noted = claim->item->numbering.noted_epoch == f->epoch
                                         ? claim->item->numbering.revision
                                         : 0};
    if (claims && !core_cover(core, asked,
                              least(FINAL_OPS - ops, FINAL_IDS - f->shared.told_count)))
        return false;
    f->count++;
    return true;
}

/* The oldest claims whose registers are known, to claim them; or those that are to be read. */
static void choose(struct core *core, bool known)
{
    struct final *f = core_final(core);

    f->count = f->shared.told_count = 0;
    for (struct claim *c = core_final(core)->claims.open; c != NULL; c = c->next)
        if (c->known == known && !add_asked(core, c, known))
            return;
}

/* True if the counters that are chosen may get a start, as far as one of them needs it. */
static bool may_start(const struct core *core)
{
    const struct final *f = core_final(core);

    for (size_t i = 0; i < f->count; i++)
        if (!f->list[i].claim->started)
            return core_all_have_entered(core);
    return true;
}

/* True if etcd is to be asked. */
static bool is_wanted(const struct core *core)
{
    const enum giver giver = core_giver(core);

    return giver >= GIVER_BEGINS && !giver_row(giver)->doubts &&
           (core_trusted_count(core) > 0 || !MUTANT(leave_last));
}

/* True if a request may follow now: everything that followed from the last one is durable. */
static bool may_ask(const struct core *core)
{
    const struct final *f = core_final(core);

    return is_wanted(core) && f->asked == ASKED_NOTHING && core_has_joined(core) &&
           core_own_are_written(core) && !core_must_seal(core) &&
           core_now(core) >= f->not_before_ms;
}

/* After a refusal a READ tells whether etcd answers at all. */
static bool must_name_members(const struct core *core)
{
    const struct final *f = core_final(core);

    return f->store_term == 0 ? f->store_refusals % 2 == 0
                              : core_now(core) - f->store_ms >= FINAL_HERE_MS;
}

static bool may_open(const struct core *core)
{
    return core_final(core)->drawn != 0 && core_final(core)->looked &&
           core_all_have_entered(core);
}

bool core_etcd_request(struct core *core, struct kv_request *request)
{
    struct final *f = core_final(core);

    if (!may_ask(core))
        return false;
    if (core_final(core)->claims.open == NULL)
        f->shared.other_count = 0;
    *request = (struct kv_request){.kind = KV_TXN};
    f->used = f->count = f->shared.told_count = 0;
    f->asked_ms = core_now(core);
    f->asked_epoch = f->epoch;
    f->seen_before = f->seen;
    f->giver_before = f->giver;
    if (must_name_members(core)) {
        f->asked = ASKED_MEMBERS;
        *request = (struct kv_request){.kind = KV_MEMBERS};
        return true;
    }
    if (!final_is_open(f) || f->store_term == 0) {
        if (f->store_term > 0 && may_open(core))
            ask_open(core, f->epoch_version, &request->txn);
        else
            ask_read(core, &request->txn);
        return true;
    }
    if (f->here_known && !f->store_noted) {
        ask_note(core, &request->txn);
        return true;
    }
    if (core_ask_repeats(core, &request->txn)) {
        f->asked = ASKED_REPEATS;
        return true;
    }
    if (core_ask_to_forget(core, &request->txn)) {
        f->asked = ASKED_FORGET;
        return true;
    }
    choose(core, false);
    if (f->count > 0 || !f->here_known) {
        ask_read(core, &request->txn);
        return true;
    }
    if (core_final(core)->claims.requests < f->crowd &&
        core_now(core) < f->crowd_until_ms)
        return false;
    choose(core, true);
    if (f->count == 0 && core_now(core) - f->here_ms < FINAL_HERE_MS)
        return false;
    if (core_find_known(core) && core_ask_repeats(core, &request->txn)) {
        f->asked = ASKED_REPEATS;
        f->count = 0;
        return true;
    }
    if (!may_start(core) || !core_may_tell_ids(core)) {
        f->not_before_ms = core_now(core) + FINAL_RETRY_MS;
        return false;
    }
    if (core_needs_lease(core)) {
        f->asked = ASKED_LEASE;
        *request = (struct kv_request){.kind = KV_GRANT, .ttl_s = SHARED_LEASE_S};
        return true;
    }
    ask_claim(core, &request->txn);
    return true;
}

uint64_t core_etcd_request_due(const struct core *core)
{
    const struct final *f = core_final(core);
    uint64_t due = f->not_before_ms;

    if (!is_wanted(core) || f->asked != ASKED_NOTHING)
        return UINT64_MAX;
    if (core_final(core)->claims.requests < f->crowd && due < f->crowd_until_ms)
        due = f->crowd_until_ms;
    if (final_is_open(f) && core_final(core)->claims.open == NULL &&
        due < f->here_ms + FINAL_HERE_MS)
        due = f->here_ms + FINAL_HERE_MS;
    if (final_is_open(f) && core_forget_due(core) < due)
        due = most(core_forget_due(core), f->not_before_ms);
    return due;
}
