/* replica/engine/core/final_numbers/dedupe.c: Counts a shared request (one whose id may reach several
 * nodes) only once in the cluster, by recording its id in the etcd transaction that
 * reserves its FINAL number. */
#include "replica/engine/core/final_numbers/internal.h"

#include <assert.h>
#include <string.h>

/* ---- selecting the ids of a claim ---- */

/* How much of a counter one CLAIM (the etcd transaction that reserves FINAL numbers)
 * covers: all waiting counts, or only those up to a block if more request ids would not
 * fit, or if later blocks are deferred (backlog.c). */
struct extent {
    /* last log block whose counts the etcd transaction numbers; {0, 0} for all */
    struct own_position until;
    size_t ids; /* number of etcd keys needed for the ids of the covered requests */
    bool any;   /* false if not even the oldest block's ids fit into the transaction */
};

/* Returns how many whole log blocks of a counter's waiting counts one etcd transaction
 * can number, if it records at most `max_ids` request ids. If the counter is `alone` in
 * the transaction, its oldest block is included even if it has too many ids, as blocks
 * written by released versions may. core_plan_claim() then chooses among those ids. */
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
        ids += r->shared;
        if ((ids > max_ids && (previous.stream > 0 || !alone)) ||
            core_defers_claim(core, claim, block))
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

/* Returns the position and hash of one of this node's log blocks, for storing in etcd
 * when FINAL numbers are reserved. The hash is zero for an old block, whose counts then
 * get no FINAL numbers if etcd's response is lost. */
static struct stream_end own_block_end(const struct core *core,
                                       struct own_position position)
{
    const struct stream *stream = core_streams(core)->own[position.stream - 1];
    const struct stream_end *block =
        &core_final(core)->recent_blocks[position.number % FINAL_RECENT_BLOCKS];
    struct stream_end end = {.position = {stream->end.position.stream, position.number}};

    if (block->position.number == position.number &&
        id_equal(&block->position.stream, &end.position.stream))
        end.hash = block->hash;
    return end;
}

/* Returns true if `id` identifies a voter rather than an ordinary request. A voter's id
 * stays in etcd, with the name of the counter voted for, until the operator deletes the
 * vote's voters. */
static bool is_voter_id(const struct core *core, const struct id *id)
{
    /* Once a vote's voters have been deleted, core_has_voted() misses them, so also check
     * whether the id belongs to a closed vote. */
    return core_has_voted(core, id) || core_vote_is_closed(core, id);
}

void final_set_record_name(struct id_record *record, const struct item *item)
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
    return core_has_number_elsewhere(core, &request->id,
                                     core_request_origin(core, request))
               ? PRIORITY_DUPLICATES
               : PRIORITY_OTHERS;
}

static void select_id(struct core *core, const struct request *request,
                      uint64_t amount_after)
{
    struct dedupe *d = &core_final(core)->dedupe;
    struct dedupe_id *selected = &d->ids[d->id_count++];
    bool is_voter = is_voter_id(core, &request->id);

    assert(d->id_count <= FINAL_IDS_MAX);
    assert(request->shared && request->state == NUMBER_OPEN);
    *selected = (struct dedupe_id){
        .id = request->id,
        .item = request->item,
        .record = {.position = own_block_end(core, request->place).position,
                   .amount_after = (int64_t)amount_after}};
    final_set_record_name(&selected->record, request->item);
    if (!is_voter)
        selected->record.amount = request->value;
}

/* Selects the request ids that the next etcd transaction records: those of the requests
 * in `extent` (the log blocks that it numbers) that have this priority, or all of them if
 * `priority` is PRIORITY_COUNT. `amount_after` starts as the total amount of the requests
 * in `extent`. */
static void select_ids(struct core *core, const struct claim *claim,
                       const struct extent *extent, uint64_t amount_after,
                       enum priority priority)
{
    for (const struct request *r = claim->first;
         r != NULL && is_covered(extent, r) &&
         core_final(core)->dedupe.id_count < FINAL_IDS_MAX;
         r = r->next) {
        if (r->state != NUMBER_OPEN)
            continue;
        amount_after -= (uint64_t)r->value;
        /* If an id was evicted from the deduplication table and then counted again, only
         * its latest count is recorded in etcd. */
        if (r->shared && requests_find(core_requests(core), &r->id) == r &&
            (priority == PRIORITY_COUNT || id_priority(core, r) == priority))
            select_id(core, r, amount_after);
    }
}

bool core_plan_claim(struct core *core, struct txn_counter *entry, size_t max_ids)
{
    struct final *f = core_final(core);
    const struct claim *claim = entry->claim;
    const struct extent extent = claim_extent(
        core, claim, max_ids, f->entry_count == 0 && f->dedupe.id_count == 0);
    uint64_t covered = (uint64_t)claim->requests_amount;

    assert(claim->open && f->dedupe.id_count + max_ids <= FINAL_IDS_MAX);
    if (!extent.any)
        return false;
    entry->amount = claim->amount;
    if (extent.until.stream > 0) {
        f->claim_is_partial = true;
        covered = covered_amount(claim, &extent);
        /* Include the amounts of requests evicted from the deduplication table, which are
         * older than all of the counter's requests that are still listed as waiting. */
        entry->amount = (int64_t)((uint64_t)claim->amount -
                                  (uint64_t)claim->requests_amount + covered);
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

/* Returns the etcd lease that expires a request id's key, or 0 for a voter's key, which
 * must last until the vote's voters are deleted. The keys of a vote whose voters are
 * already deleted do get the lease, because the cleanup of etcd may have scanned past them. */
static uint64_t lease_for_id(const struct core *core, const struct dedupe_id *selected)
{
    return is_voter_id(core, &selected->id) &&
                   !core_vote_is_forgotten(core, &selected->id)
               ? 0
               : core_final(core)->leases.current;
}

/* Returns true if etcd may hold a purge marker of this node (its record of the votes
 * whose voter ids it has deleted from etcd) that the node does not know about. That
 * happens if an earlier run put the marker and the disk was then lost or restored from an
 * older copy. */
static bool may_have_purge_marker(const struct core *core)
{
    const struct id forgotten = core_forgotten_fingerprint(core);

    return id_is_zero(&forgotten) || core_final(core)->purge.step != PURGE_DONE;
}

void core_claim_request_ids(struct core *core, struct kv_txn *txn)
{
    struct final *f = core_final(core);
    struct dedupe *d = &f->dedupe;
    bool any_unleased = false;

    assert(d->id_count == 0 ||
           (f->leases.current != 0 && f->leases.ids_left >= d->id_count));
    for (size_t i = 0; i < d->id_count; i++) {
        struct kv_bytes key = core_id_key(core, &d->ids[i].id);
        struct writer w = final_writer(f);

        f->compares[txn->compare_count++] =
            (struct kv_compare){.key = key, .test = KV_VERSION_IS, .version = 0};
        registers_encode_id(&d->ids[i].record, &w);
        f->then[txn->then_count++] =
            (struct kv_op){.kind = KV_PUT,
                           .key = key,
                           .value = final_keep_bytes(f, &w),
                           .lease = lease_for_id(core, &d->ids[i])};
        f->otherwise[txn->otherwise_count++] = (struct kv_op){.kind = KV_GET, .key = key};
        any_unleased = any_unleased || f->then[txn->then_count - 1].lease == 0;
    }
    /* This transaction puts voter ids into etcd, possibly of a vote whose voters other
     * nodes have already deleted. Delete this node's purge marker (its record in etcd of
     * finished deletions), so that it deletes these ids too once it learns of that. */
    if (any_unleased && may_have_purge_marker(core))
        f->then[txn->then_count++] =
            (struct kv_op){.kind = KV_DELETE_PREFIX, .key = core_purge_marker_key(core)};
}

/* ---- requests that another node counted first ---- */

enum err core_collect_duplicates(struct core *core, const struct kv_result *results)
{
    struct dedupe *d = &core_final(core)->dedupe;

    d->duplicate_count = 0;
    for (size_t i = 0; i < d->id_count; i++) {
        struct dedupe_id *duplicate = &d->duplicates[d->duplicate_count];

        if (results[i].count == 0)
            continue;
        *duplicate = d->ids[i];
        duplicate->revision = results[i].pairs[0].mod_revision;
        if (registers_decode_id(&results[i].pairs[0].value, &duplicate->record) != ERR_OK)
            return ERR_MALFORMED;
        if (duplicate->record.name_len == 0)
            final_set_record_name(&duplicate->record, duplicate->item);
        d->duplicate_count++;
    }
    return ERR_OK;
}

static bool same_name(const struct id_record *a, const struct id_record *b)
{
    return a->name_len == b->name_len && memcmp(a->name, b->name, a->name_len) == 0;
}

/* Returns the index of the etcd read that yields the original number of a duplicate
 * request: that of an earlier duplicate with the same counter and revision, or else
 * `reads`, the next free index. */
static size_t read_index_for(const struct dedupe *d, size_t duplicate, size_t reads)
{
    assert(duplicate < d->duplicate_count && reads <= duplicate);
    for (size_t i = 0; i < duplicate; i++)
        if (d->duplicates[i].revision == d->duplicates[duplicate].revision &&
            same_name(&d->duplicates[i].record, &d->duplicates[duplicate].record))
            return d->duplicates[i].read_index;
    return reads;
}

bool core_build_duplicates_txn(struct core *core, struct kv_txn *txn)
{
    struct final *f = core_final(core);
    struct dedupe *d = &f->dedupe;

    txn->then = f->then;
    for (d->queried_count = 0; d->queried_count < d->duplicate_count;
         d->queried_count++) {
        struct dedupe_id *duplicate = &d->duplicates[d->queried_count];

        duplicate->read_index = read_index_for(d, d->queried_count, txn->then_count);
        if (duplicate->read_index < txn->then_count)
            continue;
        if (d->one_by_one && txn->then_count > 0)
            break;
        f->then[txn->then_count++] =
            (struct kv_op){.kind = KV_GET_PREFIX,
                           .key = core_start_key(core, duplicate->record.name,
                                                 duplicate->record.name_len),
                           .revision = duplicate->revision};
    }
    return d->queried_count > 0;
}

/* Returns true if the count that etcd records as the request's first, at `position`, is
 * this node's own count, reported to etcd by a clone of this machine. */
static bool is_same_count(const struct core *core, const struct request *request,
                          const struct position *position)
{
    const struct stream *stream = streams_find(core_streams(core), &position->stream);

    return stream != NULL && stream->own > 0 && stream->own == request->place.stream &&
           position->number == request->place.number;
}

uint64_t core_request_origin(const struct core *core, const struct request *request)
{
    const uint64_t own = request->place.stream;

    return own > 0 ? vote_origin(&core_streams(core)->own[own - 1]->end.position.stream)
                   : 0;
}

/* Returns true if etcd's record shows that the id was first used with a different amount
 * or counter. */
static bool is_conflicting_reuse(const struct request *request,
                                 const struct id_record *first)
{
    struct id_record own;

    final_set_record_name(&own, request->item);
    return first->amount != 0 &&
           (first->amount != request->value || !same_name(first, &own));
}

static void log_duplicate(struct core *core, const struct dedupe_id *duplicate,
                          const struct first_number *first)
{
    struct request *request = requests_find(core_requests(core), &duplicate->id);
    char text[VOTE_TEXT_MAX];
    struct op op = {.component = COMPONENT_COUNTER, .text = text, .id = duplicate->id};
    struct item *item;

    /* The same etcd response may already have given the request its FINAL number. */
    if (request == NULL || request->state != NUMBER_OPEN)
        return;
    request->other = is_conflicting_reuse(request, &duplicate->record);
    op.kind = is_voter_id(core, &duplicate->id) ? OP_OUTVOTED : OP_REPEATED;
    op.text_len =
        op.kind == OP_REPEATED
            ? first_number_write(first, text)
            : vote_text_write(
                  &(struct vote_text){.origin = core_request_origin(core, request),
                                      .first = *first},
                  text);
    item = request->item;
    op.key = item->key;
    op.key_len = item->key_len;
    op.value =
        is_same_count(core, request, &duplicate->record.position) ? 0 : request->value;
    op.before = item->total + item->reserved;
    core_gather(core, &op, item);
    item->reserved += op_amount(&op);
}

static void drop_queried(struct dedupe *d)
{
    assert(d->queried_count <= d->duplicate_count);
    d->duplicate_count -= d->queried_count;
    memmove(d->duplicates, d->duplicates + d->queried_count,
            d->duplicate_count * sizeof *d->duplicates);
    d->queried_count = 0;
    d->one_by_one = d->one_by_one && d->duplicate_count > 0;
}

enum err core_handle_duplicates(struct core *core, const struct kv_response *response)
{
    struct dedupe *d = &core_final(core)->dedupe;

    for (size_t i = 0; i < d->queried_count; i++) {
        const struct dedupe_id *duplicate = &d->duplicates[i];
        struct registers_sum sum;
        struct first_number first;

        if (duplicate->known_from_log) {
            log_duplicate(core, duplicate, &duplicate->first);
            continue;
        }
        if (duplicate->read_index >= response->result_count ||
            registers_sum(&response->results[duplicate->read_index],
                          &core_keys(core)->public, &sum) != ERR_OK)
            return ERR_MALFORMED;
        first.known = sum.max_revision == duplicate->revision;
        first.number =
            (int64_t)((uint64_t)sum.total - (uint64_t)duplicate->record.amount_after);
        log_duplicate(core, duplicate, &first);
    }
    drop_queried(d);
    return ERR_OK;
}

/* etcd does not say which read of a transaction hit a compacted revision. So first retry
 * one read at a time, and give up only on the numbers whose own read fails. */
void core_handle_duplicates_compacted(struct core *core)
{
    static const struct first_number gone = {.known = false};
    struct dedupe *d = &core_final(core)->dedupe;

    if (!d->one_by_one) {
        d->one_by_one = true;
        return;
    }
    for (size_t i = 0; i < d->queried_count; i++)
        log_duplicate(core, &d->duplicates[i], &gone);
    drop_queried(d);
}

/* ---- publishing FINAL numbers to other nodes ---- */

/* Logs the FINAL number of a request whose id may reach several nodes: as OP_VOTED for a
 * voter, otherwise as OP_REPEATED, the op that reverts a duplicate count, with 0 as the
 * amount to subtract. */
static void log_number(struct core *core, const struct request *request, int64_t number)
{
    const struct vote_text vote = {.origin = core_request_origin(core, request)};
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
    /* The vote was closed and its voters deleted, so there is no voter to give a number
     * to. */
    if (!is_voter && core_vote_is_closed(core, &request->id))
        return;
    op.text_len =
        is_voter ? vote_text_write(&vote, text) : first_number_write(&first, text);
    core_gather(core, &op, item);
}

/* Returns true if one more op fits into the log space reserved for handling one etcd
 * response (CORE_ASSIGNMENTS_BYTES). All ops fit unless a block had more than
 * FINAL_IDS_MAX request ids. */
static bool has_log_space(const struct core *core)
{
    return core_gathered_bytes(core) + BLOCK_OP_MAX <= CORE_ASSIGNMENTS_BYTES;
}

/* If log space runs out, other nodes do not learn the FINAL numbers of the last requests
 * that the etcd transaction numbered. */
void core_log_shared_numbers(struct core *core, const struct claim *claim,
                             const struct register_value *reg, int64_t total)
{
    const struct stream *stream = streams_find(core_streams(core), &reg->until.stream);
    const struct extent extent = {
        .until = {stream != NULL ? stream->own : 0, reg->until.number}};
    uint64_t amount_after = covered_amount(claim, &extent);

    /* After a disk was restored or cloned, the numbers reserved in etcd may have been for
     * different counts from the waiting requests listed at claim->first. */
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
