/* replica/core/final/dedupe.c: Counts a shared request (one whose id may reach several
 * nodes) only once in the cluster, by recording its id in etcd with the claim that covers
 * it. */
#include "replica/core/final/internal.h"

#include <assert.h>
#include <string.h>

#include "replica/block/mutant.h"

/* ---- selecting the ids of a claim ---- */

/* The extent of a claim: all waiting counts of its counter, or only those up to a block
 * if more ids would not fit into the transaction. */
struct extent {
    struct own_position until; /* last block covered; {0, 0} for all blocks */
    size_t ids;                /* number of id keys that the covered requests need */
    bool any;                  /* false if not even the oldest block fits */
};

/* Returns how many whole blocks of the claim fit within `max_ids` ids. If the claim is
 * `alone` in the request, its oldest block is covered even if it has too many ids, as
 * blocks written by released versions may. core_plan_claim() then chooses among those
 * ids. */
static struct extent claim_extent(const struct core *core, const struct claim *claim,
                                  size_t max_ids, bool alone)
{
    struct extent extent = {.any = true};
    struct own_position block = {0}, previous = {0};
    size_t ids = 0, ids_before = 0;

    for (const struct request *r = claim->first; r != NULL; r = r->next) {
        if (r->state != NUMBER_OPEN)
            continue;
        if (own_position_before(block, r->place)) {
            previous = block;
            block = r->place;
            ids_before = ids;
        }
        ids += r->shared ? core_ids_of(core, &r->id) : 0;
        if (ids > max_ids && (previous.stream > 0 || !alone))
            return (struct extent){previous, ids_before, previous.stream > 0};
    }
    extent.ids = ids;
    return extent;
}

static bool is_covered(const struct extent *extent, const struct request *request)
{
    return extent->until.stream == 0 ||
           !own_position_before(extent->until, request->place);
}

static uint64_t covered_amount(const struct claim *claim, const struct extent *extent)
{
    uint64_t amount = 0;

    for (const struct request *r = claim->first; r != NULL && is_covered(extent, r);
         r = r->next)
        if (r->state == NUMBER_OPEN)
            amount += (uint64_t)r->value;
    return amount;
}

/* Returns the position and hash of one of this node's blocks. The hash is zero unless the
 * block is recent; in that case, losing the claim's response leaves the counts without
 * FINAL numbers. */
static struct stream_end own_block_end(const struct core *core,
                                       struct own_position position)
{
    const struct stream *stream = core_streams(core)->own[position.stream - 1];
    const struct stream_end *block =
        &core_final(core)->blocks[position.number % FINAL_BLOCKS];
    struct stream_end end = {.position = {stream->end.position.stream, position.number}};

    if (block->position.number == position.number &&
        id_equal(&block->position.stream, &end.position.stream))
        end.hash = block->hash;
    return end;
}

/* Returns true if `id` identifies a voter rather than an ordinary request. A voter's id
 * stays in etcd, with the name of the counter voted for, until the vote is forgotten. */
static bool is_voter_id(const struct core *core, const struct id *id)
{
    /* A forgotten vote has no voters left, so also check whether the id belongs to a
     * closed vote. */
    return core_has_voted(core, id) || core_vote_is_over(core, id);
}

void core_set_name(struct reg_id *record, const struct item *item)
{
    record->name_len = item->key_len;
    memcpy(record->name, item->key, item->key_len);
}

/* If a block has more ids than fit into its claim, they are selected in this order until
 * the transaction is full:
 *   requests    ordinary requests, because only etcd can detect that another node counted
 *               one too
 *   duplicates  voters who already got a number at another node. The claim then fails,
 *               and their local counts are taken back
 *   others      all other voters. If an omitted voter calls another node before that node
 *               has this block, etcd counts them twice and one number is skipped. Totals
 *               stay correct, because the nodes find the second vote in the blocks */
enum priority { PRIORITY_REQUESTS, PRIORITY_DUPLICATES, PRIORITY_OTHERS, PRIORITY_COUNT };

static enum priority id_priority(const struct core *core, const struct request *request)
{
    if (!is_voter_id(core, &request->id))
        return PRIORITY_REQUESTS;
    return core_has_number_elsewhere(core, &request->id, core_origin_of(core, request))
               ? PRIORITY_DUPLICATES
               : PRIORITY_OTHERS;
}

static void select_id(struct core *core, const struct request *request,
                      uint64_t amount_after)
{
    struct shared *d = &core_final(core)->shared;
    struct shared_id *selected = &d->told[d->told_count++];
    const struct id *alias = core_other_id(core, &request->id);
    bool is_voter = is_voter_id(core, &request->id);

    assert(d->told_count <= FINAL_IDS);
    assert(request->shared && request->state == NUMBER_OPEN);
    *selected = (struct shared_id){
        .id = request->id,
        .known_by = request->id,
        .item = request->item,
        .where = {.place = own_block_end(core, request->place).position,
                  .behind = (int64_t)amount_after}};
    if (is_voter || core_final(core)->reads >= READS_SPELLINGS)
        core_set_name(&selected->where, request->item);
    if (!is_voter && core_final(core)->reads >= READS_SPELLINGS)
        selected->where.amount = request->value;
    if (alias == NULL || d->told_count == FINAL_IDS)
        return;
    d->told[d->told_count] = *selected;
    d->told[d->told_count++].known_by = *alias;
}

/* Selects the ids of the covered requests that have this priority, or of all of them for
 * PRIORITY_COUNT. `amount_after` starts as the total amount of the covered requests. */
static void select_ids(struct core *core, const struct claim *claim,
                       const struct extent *extent, uint64_t amount_after,
                       enum priority priority)
{
    for (const struct request *r = claim->first;
         r != NULL && is_covered(extent, r) &&
         core_final(core)->shared.told_count < FINAL_IDS;
         r = r->next) {
        if (r->state != NUMBER_OPEN)
            continue;
        amount_after -= (uint64_t)r->value;
        /* If an id was evicted and then counted again, only its latest count is
         * recorded. */
        if (r->shared && requests_find(core_requests(core), &r->id) == r &&
            (priority == PRIORITY_COUNT || id_priority(core, r) == priority))
            select_id(core, r, amount_after);
    }
}

bool core_cover(struct core *core, struct asked *entry, size_t max_ids)
{
    const struct final *f = core_final(core);
    const struct claim *claim = entry->claim;
    const struct extent extent =
        claim_extent(core, claim, max_ids, f->count == 0 && f->shared.told_count == 0);
    uint64_t covered = (uint64_t)claim->remembered;

    assert(claim->open && f->shared.told_count + max_ids <= FINAL_IDS);
    if (!extent.any)
        return false;
    entry->amount = claim->amount;
    if (extent.until.stream > 0) {
        covered = covered_amount(claim, &extent);
        /* Include the amounts of evicted requests, which precede all listed ones. */
        entry->amount =
            (int64_t)((uint64_t)claim->amount - (uint64_t)claim->remembered + covered);
    }
    entry->until = extent.until.stream > 0 ? own_block_end(core, extent.until)
                                           : streams_last_own(core_streams(core))->end;
    if (extent.ids > 0 && extent.ids <= max_ids)
        select_ids(core, claim, &extent, covered, PRIORITY_COUNT);
    for (enum priority priority = 0; priority < PRIORITY_COUNT && extent.ids > max_ids;
         priority++)
        select_ids(core, claim, &extent, covered, priority);
    return true;
}

/* Returns the etcd lease for an id key, or 0 for a voter's key, which must last until it
 * is purged. Two kinds of voter keys do get the lease: those of an already forgotten
 * vote, because a purge may have scanned past them, and aliases, which matter only
 * briefly. */
static uint64_t lease_for_id(const struct core *core, const struct shared_id *selected)
{
    return is_voter_id(core, &selected->id) &&
                   !core_vote_is_forgotten(core, &selected->id) &&
                   id_equal(&selected->id, &selected->known_by)
               ? 0
               : core_final(core)->shared.lease;
}

/* Returns true if etcd may hold a purge marker (purge_voters.c) of this node that the
 * node does not know about. That happens if an earlier run put the marker and the disk
 * was then lost or restored from an older copy. */
static bool may_have_purge_marker(const struct core *core)
{
    const struct id forgotten = core_forgotten_votes(core);

    return (id_is_zero(&forgotten) || core_final(core)->forget.step != FORGET_DONE) &&
           !MUTANT(keep_mark);
}

void core_tell_ids(struct core *core, struct kv_txn *txn)
{
    struct final *f = core_final(core);
    struct shared *d = &f->shared;
    bool any_unleased = false;

    assert(d->told_count == 0 || (d->lease != 0 && d->lease_left >= d->told_count));
    for (size_t i = 0; i < d->told_count; i++) {
        struct kv_bytes key = core_id_key(core, &d->told[i].known_by);
        struct writer w = final_room(f);

        if (!MUTANT(count_everywhere))
            f->compares[txn->compare_count++] =
                (struct kv_compare){.key = key, .test = KV_VERSION_IS, .version = 0};
        registers_put_id(&d->told[i].where, &w);
        f->then[txn->then_count++] =
            (struct kv_op){.kind = KV_PUT,
                           .key = key,
                           .value = final_written(f, &w),
                           .lease = lease_for_id(core, &d->told[i])};
        f->otherwise[txn->otherwise_count++] = (struct kv_op){.kind = KV_GET, .key = key};
        any_unleased = any_unleased || f->then[txn->then_count - 1].lease == 0;
    }
    /* Other nodes may already have forgotten the vote of these voters. Delete the purge
     * marker, so that this node purges them again when it learns of that. */
    if (any_unleased && may_have_purge_marker(core))
        f->then[txn->then_count++] =
            (struct kv_op){.kind = KV_DELETE_ALL, .key = core_forgot_key(core)};
}

/* ---- the lease for id keys ---- */

bool core_needs_lease(const struct core *core)
{
    const struct shared *d = &core_final(core)->shared;

    return d->told_count > 0 && (d->lease == 0 || d->lease_left < d->told_count ||
                                 core_now(core) - d->lease_ms >= SHARED_LEASE_MS);
}

void core_take_lease(struct core *core, uint64_t lease)
{
    struct shared *d = &core_final(core)->shared;

    d->lease = lease;
    d->lease_ms = core_now(core);
    d->lease_left = SHARED_LEASE_IDS;
}

/* ---- requests that another node counted first ---- */

enum err core_find_repeats(struct core *core, const struct kv_result *results)
{
    struct shared *d = &core_final(core)->shared;

    d->repeat_count = 0;
    for (size_t i = 0; i < d->told_count; i++) {
        struct shared_id *duplicate = &d->repeats[d->repeat_count];

        /* Skip ids that etcd did not have, and list a request only once even if both its
         * id and its alias exist. */
        if (results[i].count == 0 ||
            (d->repeat_count > 0 && id_equal(&duplicate[-1].id, &d->told[i].id)))
            continue;
        *duplicate = d->told[i];
        duplicate->revision = results[i].pairs[0].changed;
        if (registers_get_id(&results[i].pairs[0].value, &duplicate->where) != ERR_OK)
            return ERR_MALFORMED;
        if (duplicate->where.name_len == 0)
            core_set_name(&duplicate->where, duplicate->item);
        d->repeat_count++;
    }
    return ERR_OK;
}

static bool same_name(const struct reg_id *a, const struct reg_id *b)
{
    return a->name_len == b->name_len && memcmp(a->name, b->name, a->name_len) == 0;
}

/* Returns the index of the read that yields this duplicate's number: that of an earlier
 * duplicate with the same counter and revision, or else `reads`, the next free index. */
static size_t read_index_for(const struct shared *d, size_t duplicate, size_t reads)
{
    assert(duplicate < d->repeat_count && reads <= duplicate);
    for (size_t i = 0; i < duplicate; i++)
        if (d->repeats[i].revision == d->repeats[duplicate].revision &&
            same_name(&d->repeats[i].where, &d->repeats[duplicate].where))
            return d->repeats[i].read;
    return reads;
}

bool core_ask_repeats(struct core *core, struct kv_txn *txn)
{
    struct final *f = core_final(core);
    struct shared *d = &f->shared;

    txn->then = f->then;
    for (d->asked = 0; d->asked < d->repeat_count; d->asked++) {
        struct shared_id *duplicate = &d->repeats[d->asked];

        duplicate->read = read_index_for(d, d->asked, txn->then_count);
        if (duplicate->read < txn->then_count)
            continue;
        if (d->one_by_one && txn->then_count > 0)
            break;
        f->then[txn->then_count++] = (struct kv_op){
            .kind = KV_GET_ALL,
            .key = core_name_key(core, duplicate->where.name, duplicate->where.name_len),
            .revision = MUTANT(number_repeats_later) ? 0 : duplicate->revision};
    }
    return d->asked > 0;
}

/* Returns true if the "original" at `position` is this very count, which a clone of this
 * machine has claimed in etcd. */
static bool is_same_count(const struct core *core, const struct request *request,
                          const struct position *position)
{
    const struct stream *stream = streams_find(core_streams(core), &position->stream);

    return stream != NULL && stream->own > 0 && stream->own == request->place.stream &&
           position->number == request->place.number && !MUTANT(take_back_same);
}

uint64_t core_origin_of(const struct core *core, const struct request *request)
{
    const uint64_t own = request->place.stream;

    return own > 0 ? vote_origin(&core_streams(core)->own[own - 1]->end.position.stream)
                   : 0;
}

/* Returns true if etcd's record shows that the id was first used with a different amount
 * or counter. */
static bool is_conflicting_reuse(const struct request *request,
                                 const struct reg_id *first)
{
    struct reg_id own;

    core_set_name(&own, request->item);
    return first->amount != 0 &&
           (first->amount != request->value || !same_name(first, &own));
}

static void log_duplicate(struct core *core, const struct shared_id *duplicate,
                          const struct first_number *first)
{
    struct request *request = requests_find(core_requests(core), &duplicate->id);
    char text[VOTE_TEXT_MAX];
    struct op op = {.component = COMPONENT_COUNTER, .text = text, .id = duplicate->id};
    struct item *item;

    /* The same etcd response may already have given the request its number. */
    if (request == NULL || request->state != NUMBER_OPEN)
        return;
    request->other = is_conflicting_reuse(request, &duplicate->where);
    op.kind = is_voter_id(core, &duplicate->id) ? OP_OUTVOTED : OP_REPEATED;
    op.text_len =
        op.kind == OP_REPEATED
            ? first_number_write(first, text)
            : vote_text_write(&(struct vote_text){.origin = core_origin_of(core, request),
                                                  .first = *first},
                              text);
    item = request->item;
    op.key = item->key;
    op.key_len = item->key_len;
    op.value = is_same_count(core, request, &duplicate->where.place) ? 0 : request->value;
    op.before = item->total + item->reserved;
    core_gather(core, &op, item);
    item->reserved += op_amount(&op);
}

static void drop_queried(struct shared *d)
{
    assert(d->asked <= d->repeat_count);
    d->repeat_count -= d->asked;
    memmove(d->repeats, d->repeats + d->asked, d->repeat_count * sizeof *d->repeats);
    d->asked = 0;
    d->one_by_one = d->one_by_one && d->repeat_count > 0;
}

enum err core_number_repeats(struct core *core, const struct kv_answer *response)
{
    struct shared *d = &core_final(core)->shared;

    for (size_t i = 0; i < d->asked; i++) {
        const struct shared_id *duplicate = &d->repeats[i];
        struct registers_sum sum;
        struct first_number first;

        if (duplicate->known) {
            log_duplicate(core, duplicate, &duplicate->first);
            continue;
        }
        if (duplicate->read >= response->result_count ||
            registers_sum(&response->results[duplicate->read], &core_keys(core)->public,
                          &sum) != ERR_OK)
            return ERR_MALFORMED;
        first.known = sum.newest == duplicate->revision || MUTANT(number_repeats_later);
        first.number = (int64_t)((uint64_t)sum.total - (uint64_t)duplicate->where.behind);
        log_duplicate(core, duplicate, &first);
    }
    drop_queried(d);
    return ERR_OK;
}

/* etcd does not say which read of a transaction hit a compacted revision. So first retry
 * one read at a time, and give up only on the numbers whose own read fails. */
void core_lose_repeats(struct core *core)
{
    static const struct first_number gone = {.known = false};
    struct shared *d = &core_final(core)->shared;

    if (!d->one_by_one) {
        d->one_by_one = true;
        return;
    }
    for (size_t i = 0; i < d->asked; i++)
        log_duplicate(core, &d->repeats[i], &gone);
    drop_queried(d);
}

/* ---- publishing numbers to other nodes ---- */

/* Logs the FINAL number of one shared request: as OP_VOTED for a voter, otherwise as an
 * OP_REPEATED with value 0, which takes nothing back. */
static void log_number(struct core *core, const struct request *request, int64_t number)
{
    const struct vote_text vote = {.origin = core_origin_of(core, request)};
    const struct first_number first = {.known = true, .number = number};
    bool is_voter = core_has_voted(core, &request->id);
    struct item *item = request->item;
    char text[VOTE_TEXT_MAX];
    struct op op = {.component = COMPONENT_COUNTER,
                    .kind = is_voter ? OP_VOTED : OP_REPEATED,
                    .key = item->key,
                    .key_len = item->key_len,
                    .text = text,
                    .id = request->id,
                    .value = is_voter ? number : 0,
                    .before = item->total + item->reserved};

    assert(request->shared && request->state == NUMBER_OPEN);
    /* The voter's vote has been forgotten, so there is no voter to number. */
    if (!is_voter && core_vote_is_over(core, &request->id))
        return;
    op.text_len =
        is_voter ? vote_text_write(&vote, text) : first_number_write(&first, text);
    core_gather(core, &op, item);
}

/* Returns true if one more op fits into the CORE_ASSIGNMENTS_BYTES that the log is known
 * to have free. All ops fit unless a block had more than FINAL_IDS_MAX ids. */
static bool has_log_space(const struct core *core)
{
    return core_gathered_bytes(core) + BLOCK_OP_MAX <= CORE_NOTES_BYTES;
}

/* If space runs out, other nodes do not learn the numbers of the last requests. */
void core_tell_numbers(struct core *core, const struct claim *claim,
                       const struct reg *reg, int64_t total)
{
    const struct stream *stream = streams_find(core_streams(core), &reg->until.stream);
    const struct extent extent = {
        .until = {stream != NULL ? stream->own : 0, reg->until.number}};
    uint64_t amount_after = covered_amount(claim, &extent);

    /* After a disk was restored or cloned, the claim may have covered different counts
     * from those listed here. */
    if (extent.until.stream == 0 || amount_after != (uint64_t)reg->amount)
        return;
    for (const struct request *r = claim->first;
         r != NULL && is_covered(&extent, r) && has_log_space(core); r = r->next) {
        if (r->state != NUMBER_OPEN)
            continue;
        amount_after -= (uint64_t)r->value;
        if (r->shared && requests_find(core_requests(core), &r->id) == r)
            log_number(core, r, (int64_t)((uint64_t)total - amount_after));
    }
}
