#include "replica/core/final/internal.h"

#include <assert.h>
#include <string.h>

#include "replica/block/mutant.h"

/* ---- which ids a claim tells ---- */

/* What a claim is to cover: all counts of its counter, or those up to a place, where more ids do not fit. */
struct cover {
    struct own_position until; /* {0, 0}: all */
    size_t ids; /* by which requests are known that may reach several nodes */
    bool any;   /* it covers something */
};

/* A claim covers whole blocks. alone: no other claim is in the request. Then it covers the oldest block even if that has more ids
 * than there is room for, as blocks of released versions may have: core_cover() chooses among them. */
static struct cover cover_of(const struct core *core, const struct claim *claim,
                             size_t room, bool alone)
{
    struct cover cover = {.any = true};
    struct own_position block = {0}, before = {0};
    size_t ids = 0, whole = 0;

    for (const struct request *r = claim->first; r != NULL; r = r->next) {
        if (r->state != NUMBER_OPEN)
            continue;
        if (own_position_before(block, r->place)) {
            before = block;
            block = r->place;
            whole = ids;
        }
        ids += r->shared ? core_ids_of(core, &r->id) : 0;
        if (ids > room && (before.stream > 0 || !alone))
            return (struct cover){before, whole, before.stream > 0};
    }
    cover.ids = ids;
    return cover;
}

static bool is_covered(const struct cover *cover, const struct request *request)
{
    return cover->until.stream == 0 || !own_position_before(cover->until, request->place);
}

static uint64_t amount_of(const struct claim *claim, const struct cover *cover)
{
    uint64_t amount = 0;

    for (const struct request *r = claim->first; r != NULL && is_covered(cover, r);
         r = r->next)
        if (r->state == NUMBER_OPEN)
            amount += (uint64_t)r->value;
    return amount;
}

/* The hash is only known of the last blocks. Without it an answer that gets lost leaves the counts without FINAL numbers. */
static struct stream_end end_of(const struct core *core, struct own_position place)
{
    const struct stream *stream = core_streams(core)->own[place.stream - 1];
    const struct stream_end *block =
        &core_final(core)->blocks[place.number % FINAL_BLOCKS];
    struct stream_end end = {.position = {stream->end.position.stream, place.number}};

    if (block->position.number == place.number &&
        id_equal(&block->position.stream, &end.position.stream))
        end.hash = block->hash;
    return end;
}

/* A voter's id stays in etcd until the vote is forgotten, with the counter that he was counted on. */
static bool is_vote(const struct core *core, const struct id *id)
{
    /* Of a vote that is forgotten nobody has voted. */
    return core_has_voted(core, id) || core_vote_is_over(core, id);
}

void core_set_name(struct reg_id *id, const struct item *item)
{
    id->name_len = item->key_len;
    memcpy(id->name, item->key, item->key_len);
}

/* A block may have more ids than etcd can be told of with its claim. Then these are told in this order, as far as there is room:
 *   requests  only etcd can tell that another node has counted one, too
 *   repeats   voters who got a number at another node. The claim then fails, and their counts here are taken back
 *   others    voters. If one of whom etcd is not told calls another node before that node has this block, etcd counts him twice:
 *             its numbers leave one out. The totals are right, since the nodes find his second vote in their blocks */
enum turn { TURN_REQUESTS, TURN_REPEATS, TURN_OTHERS, TURNS };

static enum turn turn_of(const struct core *core, const struct request *request)
{
    if (!is_vote(core, &request->id))
        return TURN_REQUESTS;
    return core_has_number_elsewhere(core, &request->id, core_origin_of(core, request))
               ? TURN_REPEATS
               : TURN_OTHERS;
}

static void keep_id(struct core *core, const struct request *request, uint64_t behind)
{
    struct shared *s = &core_final(core)->shared;
    struct shared_id *told = &s->told[s->told_count++];
    const struct id *other = core_other_id(core, &request->id);
    bool votes = is_vote(core, &request->id);

    *told = (struct shared_id){.id = request->id,
                               .known_by = request->id,
                               .item = request->item,
                               .where = {.place = end_of(core, request->place).position,
                                         .behind = (int64_t)behind}};
    if (votes || core_final(core)->reads >= READS_SPELLINGS)
        core_set_name(&told->where, request->item);
    if (!votes && core_final(core)->reads >= READS_SPELLINGS)
        told->where.amount = request->value;
    if (other == NULL || s->told_count == FINAL_IDS)
        return;
    s->told[s->told_count] = *told;
    s->told[s->told_count++].known_by = *other;
}

/* behind: what the claim covers. turn: only those whose turn it is; TURNS: all. */
static void keep_ids(struct core *core, const struct claim *claim,
                     const struct cover *cover, uint64_t behind, enum turn turn)
{
    for (const struct request *r = claim->first;
         r != NULL && is_covered(cover, r) &&
         core_final(core)->shared.told_count < FINAL_IDS;
         r = r->next) {
        if (r->state != NUMBER_OPEN)
            continue;
        behind -= (uint64_t)r->value;
        /* One that was forgotten, and then counted again, is known by its last count. */
        if (r->shared && requests_find(core_requests(core), &r->id) == r &&
            (turn == TURNS || turn_of(core, r) == turn))
            keep_id(core, r, behind);
    }
}

bool core_cover(struct core *core, struct asked *asked, size_t room)
{
    const struct final *f = core_final(core);
    const struct claim *claim = asked->claim;
    const struct cover cover =
        cover_of(core, claim, room, f->count == 0 && f->shared.told_count == 0);
    uint64_t covered = (uint64_t)claim->remembered;

    if (!cover.any)
        return false;
    asked->amount = claim->amount;
    if (cover.until.stream > 0) {
        covered = amount_of(claim, &cover);
        /* With those that were forgotten: they came first. */
        asked->amount =
            (int64_t)((uint64_t)claim->amount - (uint64_t)claim->remembered + covered);
    }
    asked->until = cover.until.stream > 0 ? end_of(core, cover.until)
                                          : streams_last_own(core_streams(core))->end;
    if (cover.ids > 0 && cover.ids <= room)
        keep_ids(core, claim, &cover, covered, TURNS);
    for (enum turn turn = 0; turn < TURNS && cover.ids > room; turn++)
        keep_ids(core, claim, &cover, covered, turn);
    return true;
}

/* A node that removes the voters of a forgotten vote may have passed this one's place already. His other id matters for moments
 * only. */
static uint64_t lease_of(const struct core *core, const struct shared_id *told)
{
    return is_vote(core, &told->id) && !core_vote_is_forgotten(core, &told->id) &&
                   id_equal(&told->id, &told->known_by)
               ? 0
               : core_final(core)->shared.lease;
}

/* True if etcd may have a mark of this node's for forgotten votes (purge_voters.c) of which the node does not know. An earlier
 * life of the node wrote it, and then the disk was lost, or an older copy of it was restored. */
static bool may_be_marked(const struct core *core)
{
    const struct id votes = core_forgotten_votes(core);

    return (id_is_zero(&votes) || core_final(core)->forget.step != FORGET_DONE) &&
           !MUTANT(keep_mark);
}

void core_tell_ids(struct core *core, struct kv_txn *txn)
{
    struct final *f = core_final(core);
    struct shared *s = &f->shared;
    bool for_good = false;

    for (size_t i = 0; i < s->told_count; i++) {
        struct kv_bytes key = core_id_key(core, &s->told[i].known_by);
        struct writer w = final_room(f);

        if (!MUTANT(count_everywhere))
            f->compares[txn->compare_count++] =
                (struct kv_compare){.key = key, .test = KV_VERSION_IS, .version = 0};
        registers_put_id(&s->told[i].where, &w);
        f->then[txn->then_count++] = (struct kv_op){.kind = KV_PUT,
                                                    .key = key,
                                                    .value = final_written(f, &w),
                                                    .lease = lease_of(core, &s->told[i])};
        f->otherwise[txn->otherwise_count++] = (struct kv_op){.kind = KV_GET, .key = key};
        for_good = for_good || f->then[txn->then_count - 1].lease == 0;
    }
    /* The others may have forgotten the vote of these voters. Then this node has to remove them again. */
    if (for_good && may_be_marked(core))
        f->then[txn->then_count++] =
            (struct kv_op){.kind = KV_DELETE_ALL, .key = core_forgot_key(core)};
}

/* ---- how long etcd keeps them ---- */

bool core_needs_lease(const struct core *core)
{
    const struct shared *s = &core_final(core)->shared;

    return s->told_count > 0 && (s->lease == 0 || s->lease_left < s->told_count ||
                                 core_now(core) - s->lease_ms >= SHARED_LEASE_MS);
}

void core_take_lease(struct core *core, uint64_t lease)
{
    struct shared *s = &core_final(core)->shared;

    s->lease = lease;
    s->lease_ms = core_now(core);
    s->lease_left = SHARED_LEASE_IDS;
}

/* ---- those that were counted elsewhere first ---- */

enum err core_find_repeats(struct core *core, const struct kv_result *results)
{
    struct shared *s = &core_final(core)->shared;

    s->repeat_count = 0;
    for (size_t i = 0; i < s->told_count; i++) {
        struct shared_id *repeat = &s->repeats[s->repeat_count];

        /* The other node may have told etcd of both ids, too. */
        if (results[i].count == 0 ||
            (s->repeat_count > 0 && id_equal(&repeat[-1].id, &s->told[i].id)))
            continue;
        *repeat = s->told[i];
        repeat->revision = results[i].pairs[0].changed;
        if (registers_get_id(&results[i].pairs[0].value, &repeat->where) != ERR_OK)
            return ERR_MALFORMED;
        if (repeat->where.name_len == 0)
            core_set_name(&repeat->where, repeat->item);
        s->repeat_count++;
    }
    return ERR_OK;
}

static bool same_name(const struct reg_id *a, const struct reg_id *b)
{
    return a->name_len == b->name_len && memcmp(a->name, b->name, a->name_len) == 0;
}

/* Which of the reads for those before it tells its number, too; or the next one. */
static size_t read_for(const struct shared *s, size_t repeat, size_t reads)
{
    for (size_t i = 0; i < repeat; i++)
        if (s->repeats[i].revision == s->repeats[repeat].revision &&
            same_name(&s->repeats[i].where, &s->repeats[repeat].where))
            return s->repeats[i].read;
    return reads;
}

bool core_ask_repeats(struct core *core, struct kv_txn *txn)
{
    struct final *f = core_final(core);
    struct shared *s = &f->shared;

    txn->then = f->then;
    for (s->asked = 0; s->asked < s->repeat_count; s->asked++) {
        struct shared_id *repeat = &s->repeats[s->asked];

        repeat->read = read_for(s, s->asked, txn->then_count);
        if (repeat->read < txn->then_count)
            continue;
        if (s->one_by_one && txn->then_count > 0)
            break;
        f->then[txn->then_count++] = (struct kv_op){
            .kind = KV_GET_ALL,
            .key = core_name_key(core, repeat->where.name, repeat->where.name_len),
            .revision = MUTANT(number_repeats_later) ? 0 : repeat->revision};
    }
    return s->asked > 0;
}

/* True if the two are one count, of which a copy of this machine has told etcd. */
static bool is_same_count(const struct core *core, const struct request *request,
                          const struct position *place)
{
    const struct stream *stream = streams_find(core_streams(core), &place->stream);

    return stream != NULL && stream->own > 0 && stream->own == request->place.stream &&
           place->number == request->place.number && !MUTANT(take_back_same);
}

uint64_t core_origin_of(const struct core *core, const struct request *request)
{
    const uint64_t own = request->place.stream;

    return own > 0 ? vote_origin(&core_streams(core)->own[own - 1]->end.position.stream)
                   : 0;
}

/* True if the id was used for another count than this one, as far as etcd tells. */
static bool is_other_count(const struct request *request, const struct reg_id *first)
{
    struct reg_id own;

    core_set_name(&own, request->item);
    return first->amount != 0 &&
           (first->amount != request->value || !same_name(first, &own));
}

static void note_repeat(struct core *core, const struct shared_id *repeat,
                        const struct first *first)
{
    struct request *request = requests_find(core_requests(core), &repeat->id);
    char text[VOTE_TEXT_MAX];
    struct op op = {.component = COMPONENT_COUNTER, .text = text, .id = repeat->id};
    struct item *item;

    /* The same answer of etcd's may have brought its number. */
    if (request == NULL || request->state != NUMBER_OPEN)
        return;
    request->other = is_other_count(request, &repeat->where);
    op.kind = is_vote(core, &repeat->id) ? OP_OUTVOTED : OP_REPEATED;
    op.text_len =
        op.kind == OP_REPEATED
            ? first_write(first, text)
            : vote_text_write(&(struct vote_text){.origin = core_origin_of(core, request),
                                                  .first = *first},
                              text);
    item = request->item;
    op.key = item->key;
    op.key_len = item->key_len;
    op.value = is_same_count(core, request, &repeat->where.place) ? 0 : request->value;
    op.before = item->total + item->reserved;
    core_gather(core, &op, item);
    item->reserved += op_amount(&op);
}

static void drop_asked(struct shared *s)
{
    s->repeat_count -= s->asked;
    memmove(s->repeats, s->repeats + s->asked, s->repeat_count * sizeof *s->repeats);
    s->asked = 0;
    s->one_by_one = s->one_by_one && s->repeat_count > 0;
}

enum err core_number_repeats(struct core *core, const struct kv_answer *answer)
{
    struct shared *s = &core_final(core)->shared;

    for (size_t i = 0; i < s->asked; i++) {
        const struct shared_id *repeat = &s->repeats[i];
        struct registers_sum sum;
        struct first first;

        if (repeat->known) {
            note_repeat(core, repeat, &repeat->first);
            continue;
        }
        if (repeat->read >= answer->result_count ||
            registers_sum(&answer->results[repeat->read], &core_keys(core)->public,
                          &sum) != ERR_OK)
            return ERR_MALFORMED;
        first.known = sum.newest == repeat->revision || MUTANT(number_repeats_later);
        first.number = (int64_t)((uint64_t)sum.total - (uint64_t)repeat->where.behind);
        note_repeat(core, repeat, &first);
    }
    drop_asked(s);
    return ERR_OK;
}

/* One of the reads is of a revision that is gone: which, is found by asking for one at a time. */
void core_lose_repeats(struct core *core)
{
    static const struct first gone = {.known = false};
    struct shared *s = &core_final(core)->shared;

    if (!s->one_by_one) {
        s->one_by_one = true;
        return;
    }
    for (size_t i = 0; i < s->asked; i++)
        note_repeat(core, &s->repeats[i], &gone);
    drop_asked(s);
}

/* ---- what all nodes are told ---- */

/* An OP_REPEATED that takes nothing back only tells the number. */
static void tell_number(struct core *core, const struct request *request, int64_t number)
{
    const struct vote_text vote = {.origin = core_origin_of(core, request)};
    const struct first first = {.known = true, .number = number};
    bool votes = core_has_voted(core, &request->id);
    struct item *item = request->item;
    char text[VOTE_TEXT_MAX];
    struct op op = {.component = COMPONENT_COUNTER,
                    .kind = votes ? OP_VOTED : OP_REPEATED,
                    .key = item->key,
                    .key_len = item->key_len,
                    .text = text,
                    .id = request->id,
                    .value = votes ? number : 0,
                    .before = item->total + item->reserved};

    if (!votes && core_vote_is_over(core, &request->id))
        return; /* Of a vote that is forgotten nobody has voted. */
    op.text_len = votes ? vote_text_write(&vote, text) : first_write(&first, text);
    core_gather(core, &op, item);
}

/* The log has room for CORE_NOTES_BYTES. That is enough unless a block had more ids than FINAL_IDS. */
static bool has_room(const struct core *core)
{
    return core_gathered_bytes(core) + BLOCK_OP_MAX <= CORE_NOTES_BYTES;
}

/* If there is no room for all, other nodes do not hear the numbers of the last ones. */
void core_tell_numbers(struct core *core, const struct claim *claim,
                       const struct reg *reg, int64_t total)
{
    const struct stream *stream = streams_find(core_streams(core), &reg->until.stream);
    const struct cover cover = {
        .until = {stream != NULL ? stream->own : 0, reg->until.number}};
    uint64_t behind = amount_of(claim, &cover);

    /* After a disk was restored or copied, a claim may have covered other counts. */
    if (cover.until.stream == 0 || behind != (uint64_t)reg->amount)
        return;
    for (const struct request *r = claim->first;
         r != NULL && is_covered(&cover, r) && has_room(core); r = r->next) {
        if (r->state != NUMBER_OPEN)
            continue;
        behind -= (uint64_t)r->value;
        if (r->shared && requests_find(core_requests(core), &r->id) == r)
            tell_number(core, r, (int64_t)((uint64_t)total - behind));
    }
}
