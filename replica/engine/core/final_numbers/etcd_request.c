/* replica/engine/core/final_numbers/etcd_request.c: Chooses and builds the next etcd request. internal.h
 * describes the protocol. */
#include "replica/engine/core/final_numbers/internal.h"

#include <assert.h>
#include <string.h>

#include "common/base/minmax.h"

/* Writes the gets of the epoch, members, heartbeat and counter keys, which both a plain
 * read and the failure branch of a CLAIM (the etcd transaction that reserves numbers)
 * need. Returns the number of ops. */
static size_t add_read_ops(struct core *core, struct kv_op *ops)
{
    struct final *f = core_final(core);

    ops[READ_EPOCH] = (struct kv_op){.kind = KV_GET, .key = core_epoch_key(core)};
    ops[READ_MEMBERS] = (struct kv_op){.kind = KV_GET, .key = core_members_key(core)};
    ops[READ_HEARTBEAT] = (struct kv_op){.kind = KV_GET, .key = core_heartbeat_key(core)};
    for (size_t i = 0; i < f->entry_count; i++)
        ops[i + READ_FIXED_COUNT] = (struct kv_op){
            .kind = KV_GET_PREFIX,
            .key = core_counter_key(core, f->entries[i].claim->item, false),
            .revision = f->entries[i].claim->reread_revision};
    return f->entry_count + READ_FIXED_COUNT;
}

static void build_read(struct core *core, struct kv_txn *txn)
{
    /* handle_reads() expects no results for request id keys. */
    assert(core_final(core)->dedupe.id_count == 0);
    core_final(core)->in_flight = FINAL_REQ_READ;
    txn->then = core_final(core)->then;
    txn->then_count = add_read_ops(core, core_final(core)->then);
}

/* Returns an op that records etcd's current member list in the members key. */
static struct kv_op put_members_op(struct core *core)
{
    struct final *f = core_final(core);
    struct kv_bytes key = core_members_key(core);
    struct writer w = final_writer(f);

    assert(f->etcd_term > 0);
    f->etcd_members.epoch = f->epoch;
    etcd_members_encode(&f->etcd_members, &w);
    return (struct kv_op){.kind = KV_PUT, .key = key, .value = final_keep_bytes(f, &w)};
}

/* Updates the members key, unless another node has changed it since it was read. Either
 * way, a READ follows to check the result. */
static void build_put_members(struct core *core, struct kv_txn *txn)
{
    struct final *f = core_final(core);

    assert(final_is_open(f) && f->heartbeat_cached);
    f->in_flight = FINAL_REQ_PUT_MEMBERS;
    f->then[0] = put_members_op(core);
    f->compares[0] = (struct kv_compare){
        .key = f->then[0].key, .test = KV_VERSION_IS, .version = f->members_key_version};
    txn->compares = f->compares;
    txn->then = f->then;
    txn->compare_count = txn->then_count = 1;
    f->heartbeat_cached = false;
}

/* Returns the value from which the counter's FINAL numbers continue in this epoch
 * (numbering period): the highest of its total before the epoch, its last FINAL number,
 * and the total that an earlier epoch left in etcd. */
static int64_t start_value_for(const struct core *core, const struct claim *claim)
{
    const struct numbering *n = &claim->item->numbering;
    int64_t start = claim->item->total;

    assert(!claim->has_start);
    if (n->epoch == core_final(core)->epoch)
        start = (int64_t)((uint64_t)start - (uint64_t)n->epoch_total);
    if (n->assigned_epoch > 0 && n->last > start)
        start = n->last;
    return claim->previous_total > start ? claim->previous_total : start;
}

static void add_claim_ops(struct core *core, struct txn_counter *entry,
                          struct kv_txn *txn)
{
    struct final *f = core_final(core);
    struct claim *claim = entry->claim;
    struct kv_bytes start_key = core_counter_key(core, claim->item, false),
                    register_key = core_counter_key(core, claim->item, true);
    const struct register_value reg = {.epoch = f->epoch,
                                       .sum = entry->sum,
                                       .amount = entry->amount,
                                       .until = entry->until.position,
                                       .hash = entry->until.hash};
    struct writer w;

    assert(claim->open && claim->cached && claim->reread_revision == 0);
    f->compares[txn->compare_count++] = (struct kv_compare){
        .key = register_key, .test = KV_VERSION_IS, .version = claim->register_version};
    if (!claim->has_start) {
        const struct start_value start = {f->epoch, start_value_for(core, claim)};

        f->compares[txn->compare_count++] = (struct kv_compare){
            .key = start_key, .test = KV_VERSION_IS, .version = claim->start_version};
        w = final_writer(f);
        registers_encode_start(&start, &w);
        f->then[txn->then_count++] = (struct kv_op){
            .kind = KV_PUT, .key = start_key, .value = final_keep_bytes(f, &w)};
    }
    w = final_writer(f);
    registers_encode(&reg, &w);
    f->then[txn->then_count++] = (struct kv_op){
        .kind = KV_PUT, .key = register_key, .value = final_keep_bytes(f, &w)};
    f->then[txn->then_count++] = (struct kv_op){.kind = KV_GET_PREFIX, .key = start_key};
}

static void build_claim(struct core *core, struct kv_txn *txn)
{
    struct final *f = core_final(core);
    struct kv_bytes heartbeat_key;

    assert(final_is_open(f) && f->heartbeat_cached && f->dedupe.duplicate_count == 0);
    /* Only durable counts may get FINAL numbers. */
    assert(core_own_blocks_written(core));
    f->in_flight = FINAL_REQ_CLAIM;
    txn->compares = f->compares;
    txn->then = f->then;
    txn->otherwise = f->otherwise;
    f->compares[txn->compare_count++] =
        (struct kv_compare){.key = core_epoch_key(core),
                            .test = KV_VALUE_IS,
                            .value = core_epoch_value(core)};
    heartbeat_key = core_heartbeat_key(core);
    f->compares[txn->compare_count++] = (struct kv_compare){
        .key = heartbeat_key, .test = KV_VERSION_IS, .version = f->heartbeat_version};
    f->then[txn->then_count++] = (struct kv_op){
        .kind = KV_PUT, .key = heartbeat_key, .value = core_epoch_value(core)};
    for (size_t i = 0; i < f->entry_count; i++) {
        struct txn_counter *entry = &f->entries[i];

        entry->puts_start = !entry->claim->has_start;
        entry->sum =
            (int64_t)((uint64_t)entry->claim->register_sum + (uint64_t)entry->amount);
        add_claim_ops(core, entry, txn);
    }
    txn->otherwise_count = add_read_ops(core, f->otherwise);
    core_claim_request_ids(core, txn);
    core_add_lease_record_op(core, txn);
    assert(txn->compare_count <= KV_OPS_MAX && txn->then_count <= KV_OPS_MAX &&
           txn->otherwise_count <= KV_OPS_MAX);
}

static void build_open(struct core *core, uint64_t version, struct kv_txn *txn)
{
    struct final *f = core_final(core);
    struct kv_bytes key = core_epoch_key(core);

    /* Only the node that proposed an epoch (numbering period) may open it by putting its
     * key into etcd. */
    assert(f->proposed_epoch != 0 && f->proposed_epoch == f->epoch);
    f->in_flight = FINAL_REQ_OPEN;
    f->compares[0] =
        (struct kv_compare){.key = key, .test = KV_VERSION_IS, .version = version};
    f->then[0] =
        (struct kv_op){.kind = KV_PUT, .key = key, .value = core_epoch_value(core)};
    /* Put the member list in the same transaction. Every copy of etcd that has this epoch
     * then also has the list, which exposes a restart from a single member. */
    f->then[1] = put_members_op(core);
    txn->compares = f->compares;
    txn->then = f->then;
    txn->compare_count = 1;
    txn->then_count = 2;
    /* Never try twice to open an epoch (put its key into etcd), whatever the outcome. */
    f->proposed_epoch = 0;
}

/* Adds a counter to the etcd request being built. Returns false if it does not fit. */
static bool add_entry(struct core *core, struct claim *claim, bool claiming)
{
    struct final *f = core_final(core);
    struct txn_counter *entry = &f->entries[f->entry_count];
    size_t ops = 3 * (f->entry_count + 1) + f->dedupe.id_count;

    assert(f->entry_count <= FINAL_COUNTERS_MAX && f->dedupe.id_count <= FINAL_IDS_MAX);
    if (f->entry_count == FINAL_COUNTERS_MAX || (claiming && ops > FINAL_OPS_MAX))
        return false;
    *entry = (struct txn_counter){.claim = claim,
                                  .register_revision = claim->register_revision,
                                  .assigned_revision =
                                      claim->item->numbering.assigned_epoch == f->epoch
                                          ? claim->item->numbering.revision
                                          : 0};
    if (claiming && !core_plan_claim(
                        core, entry,
                        min_u64(FINAL_OPS_MAX - ops, FINAL_IDS_MAX - f->dedupe.id_count)))
        return false;
    f->entry_count++;
    return true;
}

/* Fills the etcd request with the counters that have waited longest for FINAL numbers. If
 * `cached` is set, takes those whose etcd keys are cached, to reserve their numbers;
 * otherwise those whose keys must be read first. Skips counters that need a start value
 * which this node cannot compute yet, or that wait for a member's backlog. */
static void select_claims(struct core *core, bool cached)
{
    struct final *f = core_final(core);

    f->entry_count = f->dedupe.id_count = 0;
    f->claim_is_partial = false;
    for (struct claim *c = f->claims.open; c != NULL; c = c->next) {
        if (c->queued_ms == 0)
            c->queued_ms = core_now(core);
        if (c->cached != cached ||
            (cached && !c->has_start && !core_may_put_starts(core)))
            continue;
        if (cached && core_defers_claim(core, c, claims_oldest_open(c)))
            continue;
        if (!add_entry(core, c, cached)) {
            f->claim_is_partial = true;
            return;
        }
    }
}

/* Returns true if this node should send requests to etcd in its current state. */
static bool should_use_etcd(const struct core *core)
{
    const enum giver giver = core_giver(core);

    return giver >= GIVER_OPENING && !giver_row(giver)->needs_new_epoch;
}

/* A heartbeat_ms of 0 asks for a heartbeat at once, even in the machine's first seconds. */
static uint64_t heartbeat_due_ms(const struct final *f)
{
    return f->heartbeat_ms == 0 ? 0 : f->heartbeat_ms + FINAL_HEARTBEAT_MS;
}

/* Returns true if an etcd request may be sent now. All of this node's log blocks must be
 * durable first, so that the numbers reserved last are in the log and the next ones are
 * reserved only for durable counts. */
static bool may_send(const struct core *core)
{
    const struct final *f = core_final(core);

    return should_use_etcd(core) && f->in_flight == FINAL_REQ_NONE &&
           core_has_joined(core) && core_own_blocks_written(core) &&
           !core_must_seal(core) && core_now(core) >= f->not_before_ms;
}

/* Returns true if etcd's member list is missing or stale. After etcd refuses to list its
 * members, a READ goes first, to find out whether it responds to anything. */
static bool must_list_members(const struct core *core)
{
    const struct final *f = core_final(core);

    return f->etcd_term == 0 ? f->members_refusals % 2 == 0
                             : core_now(core) - f->etcd_members_ms >= FINAL_HEARTBEAT_MS;
}

static bool may_open(const struct core *core)
{
    return core_final(core)->proposed_epoch != 0 && core_final(core)->epoch_key_read &&
           core_all_have_entered(core);
}

bool core_etcd_request(struct core *core, struct kv_request *request)
{
    struct final *f = core_final(core);

    f->awaits_members = false;
    if (!may_send(core))
        return false;
    core_update_backlog(core);
    *request = (struct kv_request){.kind = KV_TXN};
    f->used = f->entry_count = f->dedupe.id_count = 0;
    f->sent_ms = core_now(core);
    f->sent_epoch = f->epoch;
    f->sent_max_revision = f->max_revision;
    f->sent_giver = f->giver;
    /* Choose the next etcd request: the first branch that applies wins. Before reserving
     * any numbers, establish that etcd can be trusted: check its members, the epoch key,
     * then the member list recorded in it. */
    if (must_list_members(core)) {
        f->in_flight = FINAL_REQ_MEMBERS;
        *request = (struct kv_request){.kind = KV_MEMBERS};
        return true;
    }
    if (!final_is_open(f) || f->etcd_term == 0) {
        if (f->etcd_term > 0 && may_open(core))
            build_open(core, f->epoch_version, &request->txn);
        else
            build_read(core, &request->txn);
        return true;
    }
    f->all_had_entered = f->all_had_entered || core_all_have_entered(core);
    if (f->heartbeat_cached && !f->members_recorded) {
        build_put_members(core, &request->txn);
        return true;
    }
    /* Revert counts that another node made first. Otherwise the next CLAIM transaction
     * would fail again, because their request ids exist in etcd. */
    if (core_build_duplicates_txn(core, &request->txn)) {
        f->in_flight = FINAL_REQ_DUPLICATES;
        return true;
    }
    if (core_build_purge_txn(core, &request->txn)) {
        f->in_flight = FINAL_REQ_PURGE;
        return true;
    }
    if (core_build_lease_sweep(core, request))
        return true;
    /* The transaction that reserves numbers compares key versions, so first read the keys
     * that are not cached. This also shows whether an earlier one with an unknown outcome
     * was applied. */
    select_claims(core, false);
    if (f->entry_count > 0 || !f->heartbeat_cached) {
        build_read(core, &request->txn);
        return true;
    }
    if (core_final(core)->claims.open_requests < f->batch_target &&
        core_now(core) < f->batch_deadline_ms)
        return false;
    select_claims(core, true);
    /* With no counters to number, the transaction only writes the heartbeat key, so wait
     * until that is due. */
    if (f->entry_count == 0 && core_now(core) < heartbeat_due_ms(f)) {
        f->awaits_members = f->claims.open != NULL;
        return false;
    }
    if (f->entry_count == 0 && final_may_skip_heartbeat(f)) {
        build_read(core, &request->txn);
        return true;
    }
    /* etcd may have lost the request ids of earlier epochs, so check the log for
     * duplicates first. */
    if (core_collect_logged_duplicates(core) &&
        core_build_duplicates_txn(core, &request->txn)) {
        f->in_flight = FINAL_REQ_DUPLICATES;
        f->entry_count = 0;
        return true;
    }
    if (!core_may_put_ids(core)) {
        f->not_before_ms = core_now(core) + FINAL_RETRY_MS;
        return false;
    }
    if (core_needs_id_lease(core)) {
        f->in_flight = FINAL_REQ_LEASE;
        *request = (struct kv_request){.kind = KV_GRANT, .ttl_s = ID_LEASE_TTL_S};
        return true;
    }
    build_claim(core, &request->txn);
    return true;
}

uint64_t core_etcd_request_due(const struct core *core)
{
    const struct final *f = core_final(core);
    uint64_t due = f->awaits_members ? f->sent_ms + FINAL_RETRY_MS : f->not_before_ms;

    if (!should_use_etcd(core) || f->in_flight != FINAL_REQ_NONE)
        return UINT64_MAX;
    if (core_final(core)->claims.open_requests < f->batch_target &&
        due < f->batch_deadline_ms)
        due = f->batch_deadline_ms;
    if (final_is_open(f) && core_final(core)->claims.open == NULL &&
        due < heartbeat_due_ms(f))
        due = heartbeat_due_ms(f);
    if (final_is_open(f) && core_purge_due(core) < due)
        due = max_u64(core_purge_due(core), f->not_before_ms);
    return due;
}
