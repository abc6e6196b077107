/* replica/core/notes/notes.c: The notes component: a replicated key-value store with
 * optional expiry.
 *
 * A write drops the entries that its node has seen under the key, including those of the
 * pending block, and puts a new one. Concurrent writes of different nodes coexist, and the
 * highest rank wins. That is the last write, except that the first wins among
 * compare-and-set writes (claims) over the same value. Forgetting a note writes a
 * tombstone: an empty value that lasts for up to a day. */
#include <assert.h>
#include <string.h>

#include "common/base/minmax.h"
#include "common/request/refusal.h"
#include "replica/block/mutant.h"
#include "replica/core/notes/note_store.h"
#include "replica/core/notes/prefix_match.h"
#include "replica/core/internal.h"
#include "replica/core/peer_rules.h"
#include "replica/core/request_key.h"

enum {
    TOMBSTONE_MS = 24 * 3600 * 1000,
    /* most old entries that one write drops; garbage collection removes the rest */
    DROPS_MAX = 15,
    /* Keys without a value take no capacity, but they do take memory until they are
     * collected. There may be as many as the capacity, or this many if that is more. */
    VACANT_KEYS_MIN = 1000 * 1000,
};

/* ---- reads ---- */

static const struct ordered_map *notes(const struct core *core)
{
    return core_component_state(core, COMPONENT_NOTES);
}

static struct note_key key_of(const struct msg_request *request)
{
    struct note_key key;

    key.len = entries_key(request, key.bytes);
    return key;
}

static bool next(const struct core *core, const char *key, uint8_t key_len,
                 struct listed_key *note)
{
    struct ordered_map_cursor at;
    struct entries_cursor entries;
    struct entry winner;

    if (!ordered_map_next(notes(core), key, key_len, &at))
        return false;
    entries = entries_of(notes(core), at.key, at.key_len);
    *note = (struct listed_key){
        .key = at.key, .key_len = at.key_len, .value = note_value(core, entries)};
    note->hidden = note->value.len == 0;
    if (!note->hidden && note_winner(entries, &winner))
        note->ends_ms = winner.ends_ms;
    return true;
}

static bool has_key(const struct core *core, const struct msg_request *request,
                    bool legacy_only)
{
    const struct note_key key = key_of(request);
    const struct entries_cursor entries =
        request->verb == VERB_RECALL ? note_durable(core, &key) : note_latest(core, &key);
    struct entry e;

    return note_find(entries, &request->id, &e) ||
           (note_value(core, entries).len > 0 && note_winner(entries, &e) &&
            !(legacy_only && key_id_is_marked(&e.id)));
}

static void read_note(const struct core *core, const struct msg_request *request,
                      struct msg_response *response)
{
    *response =
        (struct msg_response){.id = request->id, .status = entries_status(core, request)};
    if (response->status != STATUS_ERROR) {
        const struct note_key key = key_of(request);

        response->text = note_value(core, note_durable(core, &key));
    }
}

/* ---- ranks ---- */

/* Returns the rank (of a key's entries, the highest rank wins) for a claim on a key
 * without entries. It is above the rank of an expired entry that peers may not have
 * dropped yet, and below that of any plain write of the last few seconds. It is rounded so
 * that nearly simultaneous claims get the same rank, and the first one wins. */
static uint64_t base_rank(uint64_t now_ms)
{
    const uint64_t then_ms = now_ms > NOTE_GRACE_MS / 2 ? now_ms - NOTE_GRACE_MS / 2 : 1;

    return then_ms - then_ms % NOTE_SETTLED_MS + 1;
}

/* Returns the rank for a write over `winner`, which is NULL if the key has no entries. It
 * saturates at the largest value that the log can store, which only a faulty peer can
 * cause. The write still takes effect, because it drops the old entries. */
static uint64_t next_rank(const struct core *core, const struct entry *winner,
                          bool claims)
{
    const uint64_t now_ms = core_wall(core),
                   rank = winner != NULL ? min_u64(winner->rank, INT64_MAX - 1) + 1
                                         : base_rank(now_ms);

    if (MUTANT(rank_by_clock))
        return now_ms;
    if (!claims || MUTANT(claim_by_clock))
        return max_u64(rank, now_ms);
    /* A node that has just started, or is cut off, may have missed a value of any age. Its
     * claim on an unset key must rank below all of them. */
    if (!core_is_current(core) && (winner == NULL || note_is_past_grace(core, winner)) &&
        !MUTANT(claim_unaware))
        return 1;
    return rank;
}

/* ---- capacity ---- */

/* Returns true if the key's name may not get another value, counting the pending block. */
static bool is_full(const struct core *core, const struct note_key *key)
{
    const struct note_index *index = note_index_of(core);
    const size_t keys = ordered_map_occupied(notes(core)) + index->filled_count,
                 name_keys = key_counts_of(ordered_map_key_counts(notes(core)),
                                           key->bytes, key->len) +
                             key_counts_of(&index->filled, key->bytes, key->len);

    return entries_is_full(
        core, keys - min_u64(keys, index->emptied_count),
        name_keys -
            min_u64(name_keys, key_counts_of(&index->emptied, key->bytes, key->len)));
}

/* `fills` is true if the write gives a value to a key that has none. */
static bool has_capacity(struct core *core, const struct note_key *key, bool fills)
{
    const size_t vacant =
        ordered_map_count(notes(core)) - ordered_map_occupied(notes(core));
    struct entry winner;

    if (vacant >= max_u64(2 * core_names_max(core), VACANT_KEYS_MIN) &&
        !note_winner(note_latest(core, key), &winner))
        return false;
    if (!fills || !is_full(core, key))
        return true;
    note_collect(core, 0);
    return !is_full(core, key);
}

static void forget_sealed_counts(const struct core *core)
{
    struct note_index *index = note_index_of(core);

    if (ordered_map_count(core_staged(core, COMPONENT_NOTES)) > 0)
        return;
    key_counts_clear(&index->filled);
    key_counts_clear(&index->emptied);
    index->filled_count = index->emptied_count = 0;
}

static void count_pending(const struct core *core, const struct note_key *key, bool fills)
{
    struct note_index *index = note_index_of(core);

    key_counts_change(fills ? &index->filled : &index->emptied, key->bytes, key->len, 1);
    ++*(fills ? &index->filled_count : &index->emptied_count);
}

/* ---- writes ---- */

/* Returns the value that the request writes; empty for a tombstone. */
static struct msg_text new_value(const struct msg_request *request)
{
    return request->verb == VERB_FORGET || request->text.len == 0
               ? (struct msg_text){"", 0}
               : request->text;
}

/* A node without peers needs no second step, since all its writes are FINAL. */
static bool must_be_final(const struct core *core, const struct msg_request *request)
{
    return request->compares && request->late_fails && core_trusted_count(core) > 0;
}

static void put_entry(struct core *core, const struct note_key *key, enum op_kind kind,
                      const struct entry *entry)
{
    const struct op op =
        entries_put_op(COMPONENT_NOTES, kind, key->bytes, key->len, entry);

    entries_write(core, &op);
}

static void put(struct core *core, const struct msg_request *request,
                const struct note_key *key)
{
    const struct msg_text value = new_value(request);
    const uint64_t for_ms = value.len == 0 ? TOMBSTONE_MS : request->for_ms;
    char old_text[TEXT_MAX_BYTES];
    struct entry old, undo = {.id = note_undo_id(&request->id, &request->id),
                              .ends_ms = core_wall(core) + TOMBSTONE_MS,
                              .text = old_text};
    const bool exists = note_winner(note_latest(core, key), &old);
    const struct entry entry = {
        .id = request->id,
        .rank = next_rank(core, exists ? &old : NULL, request->compares),
        .ends_ms = for_ms > 0 ? core_wall(core) + for_ms : 0,
        .text = value.bytes,
        .text_len = value.len};

    if (exists && !MUTANT(withdraw_bare)) {
        undo.id = note_undo_id(&request->id, &old.id);
        undo.rank = min_u64(old.rank, entry.rank - 1);
        undo.ends_ms = min_u64(old.ends_ms, INT64_MAX);
        undo.text_len = old.text_len;
        memcpy(old_text, old.text, old.text_len);
    }
    for (unsigned i = 0; i < DROPS_MAX && note_winner(note_latest(core, key), &old); i++)
        note_drop(core, key, &old);
    if (must_be_final(core, request))
        put_entry(core, key, OP_PUT, &undo);
    put_entry(core, key, request->compares ? OP_CLAIM : OP_PUT, &entry);
    if (request->compares && core_trusted_count(core) > 0)
        note_claims_add(&note_index_of(core)->claims, &request->id, key->bytes, key->len,
                        core_is_current(core), core_now(core));
}

/* Forgets the note under the other spellings of the request's key. */
static void forget_duplicates(struct core *core, const struct msg_request *request,
                              size_t space)
{
    struct msg_request duplicate;

    for (size_t cursor = 0; request_key_next_duplicate(core, &notes_component, request,
                                                       &cursor, &duplicate) &&
                            entries_fit(core, DROPS_MAX + 1, space);) {
        const struct note_key key = key_of(&duplicate);

        duplicate.verb = VERB_FORGET;
        duplicate.compares = false;
        duplicate.id.byte[0] ^= 1; /* A retry must not take this for its own entry. */
        if (note_value(core, note_latest(core, &key)).len > 0)
            count_pending(core, &key, false);
        put(core, &duplicate, &key);
    }
}

/* Returns true if the request has already been written. It has then been handled, and
 * submit() must return *verdict. */
static bool is_retry(struct core *core, const struct msg_request *request,
                     const struct note_key *key, uint64_t completion_id,
                     struct msg_response *response, enum core_verdict *verdict)
{
    struct entry own;

    if (note_is_staged(core, key) && core_gathers(core, &request->id))
        *verdict = core_await(core, request, completion_id, response);
    else if (note_find(note_durable(core, key), &request->id, &own) &&
             !MUTANT(write_twice))
        *verdict = core_await_retry(core, request, completion_id, &own.at, response);
    else
        return false;
    return true;
}

static bool text_equal(const struct msg_text *a, const struct msg_text *b)
{
    return a->len == b->len && (a->len == 0 || memcmp(a->bytes, b->bytes, a->len) == 0);
}

static enum core_verdict write_note(struct core *core, const struct msg_request *request,
                                    uint64_t completion_id, size_t space,
                                    struct msg_response *response)
{
    const bool stores = new_value(request).len > 0;
    enum core_verdict verdict;
    struct msg_text current;
    struct note_key key;
    struct entry winner;

    read_note(core, request, response);
    if (!status_has_number(response->status))
        return CORE_RESPONDED;
    key = key_of(request);
    if (is_retry(core, request, &key, completion_id, response, &verdict))
        return verdict;
    if (request->compares && !core_serves_reads(core)) {
        *response = (struct msg_response){.id = request->id};
        refusal_set(response, REFUSAL_NOT_READY, 0);
        return CORE_RESPONDED;
    }
    current = note_value(core, note_latest(core, &key));
    if (request->compares && !text_equal(&request->old, &current)) {
        response->status = STATUS_DENIED;
        response->text = current;
        /* The pending block may also have decided which spelling of the key applies. */
        return (note_is_staged(core, &key) || request->key_spellings != NULL) &&
                       !MUTANT(refuse_early)
                   ? core_respond_when_durable(core, request, completion_id, response)
                   : CORE_RESPONDED;
    }
    /* In a cluster, the note may be on its way here, so the tombstone is always needed. */
    if (!stores && !request->compares && !note_winner(note_latest(core, &key), &winner) &&
        (core_trusted_count(core) == 0 || MUTANT(forget_unseen)))
        return request->key_spellings != NULL
                   ? core_respond_when_durable(core, request, completion_id, response)
                   : CORE_RESPONDED;
    forget_sealed_counts(core);
    if (!has_capacity(core, &key, stores && current.len == 0)) {
        refusal_set(response, REFUSAL_KEY_LIMIT, (int64_t)core_names_max(core));
        response->text = current;
        return core_respond_when_durable(core, request, completion_id, response);
    }
    if (entries_cannot_write(core, 2 * (size_t)DROPS_MAX + 3, space, response, &verdict))
        return verdict;
    if (stores != (current.len > 0))
        count_pending(core, &key, stores);
    put(core, request, &key);
    forget_duplicates(core, request, space);
    return core_await(core, request, completion_id, response);
}

static bool apply(struct core *core, const struct op *op, const struct origin *from)
{
    if (!from->sealed_here && !MUTANT(ignore_rivals))
        note_claims_contest(&note_index_of(core)->claims, op->key, op->key_len);
    return entries_apply(core, op, from);
}

/* ---- outcomes ---- */

/* What has become of a write. */
struct outcome {
    struct note_key key;
    struct entries_cursor entries;
    const struct note_claim *tracked; /* NULL if it is not a tracked claim */
    bool stored;                      /* its entry, `own`, has not been dropped */
    bool lost;                        /* a concurrent write outranks that entry */
    bool undecided;                   /* it has the undo entry `undo` */
    struct entry own, undo;
};

static struct outcome outcome_of(const struct core *core,
                                 const struct msg_request *request, bool with_pending)
{
    struct outcome o = {.key = key_of(request)};
    struct entry winner;

    o.entries = with_pending ? note_latest(core, &o.key) : note_durable(core, &o.key);
    o.tracked = note_claims_find(&note_index_of(core)->claims, &request->id, o.key.bytes,
                                 o.key.len);
    o.stored = note_find(o.entries, &request->id, &o.own);
    o.lost = o.stored && note_winner(o.entries, &winner) &&
             !id_equal(&winner.id, &request->id);
    o.undecided = o.stored && note_find_undo(o.entries, &o.own, &o.undo);
    return o;
}

/* Returns true if the claim compared with a value that may have been out of date, and
 * another node has indeed changed the key. */
static bool compared_stale_value(const struct outcome *o)
{
    return o->tracked != NULL && !o->tracked->was_current && o->tracked->contested &&
           !MUTANT(claim_unaware);
}

/* Returns true if a stored claim that lacks its undo entry is known to be committed, which all nodes had agreed to. A write
 * that followed its withdrawal also drops that entry, and may arrive before the withdrawal.
 * Such a write leaves an entry of its own. */
static bool is_committed(const struct outcome *o, enum status status)
{
    struct entries_cursor c = o->entries;
    struct entry entry;

    while (status != STATUS_FINAL && o->tracked == NULL && entries_next(&c, &entry))
        if (!id_equal(&entry.id, &o->own.id))
            return false;
    return true;
}

/* Completes the response. Of concurrent claims over the same value, one wins and the
 * others get STATUS_DENIED. */
static void respond(const struct core *core, const struct msg_request *request,
                    const struct outcome *o, struct msg_response *response)
{
    /* A later write of this node does not change what this one returns. */
    response->text = o->lost ? note_value(core, o->entries) : new_value(request);
    if (!request->compares || (!o->lost && core_trusted_count(core) == 0))
        return;
    if (o->lost)
        refusal_set(response, REFUSAL_LOST_RACE, 0);
    else if (!o->stored && o->tracked != NULL && o->tracked->withdrawn)
        refusal_set(response, REFUSAL_WITHDRAWN, 0);
    else if (o->undecided ||
             (!o->stored && (o->tracked == NULL || o->tracked->contested ||
                             (request->late_fails && response->status != STATUS_FINAL))))
        response->status = STATUS_UNKNOWN;
    else if (request->late_fails && o->stored)
        response->status =
            is_committed(o, response->status) ? STATUS_FINAL : STATUS_UNKNOWN;
    else if (compared_stale_value(o))
        response->status = STATUS_PROVISIONAL;
    if (!status_has_number(response->status))
        response->text = note_value(core, o->entries);
}

static void settle(const struct core *core, const struct msg_request *request,
                   struct msg_response *response)
{
    const struct outcome o = outcome_of(core, request, false);

    if (must_be_final(core, request) && request->held) {
        response->status = STATUS_FINAL;
        response->text = new_value(request);
    } else {
        respond(core, request, &o, response);
    }
}

/* Returns true if this node must still commit or withdraw the claim. A claim that lost to
 * an undecided one is withdrawn too: it would otherwise become the value, despite its
 * refusal, if the other one were withdrawn. */
static bool needs_decision(const struct core *core, const struct outcome *o)
{
    struct entry winner, undo;

    return o->stored && o->own.kind == OP_CLAIM && entries_is_own(core, &o->own.at) &&
           (o->undecided || (o->lost && note_winner(o->entries, &winner) &&
                             note_find_undo(o->entries, &winner, &undo)));
}

static bool is_undecided(const struct core *core, const struct msg_request *request)
{
    struct outcome o;

    if (!request->compares || request->held)
        return false;
    o = outcome_of(core, request, false);
    return needs_decision(core, &o);
}

/* The commit is replicated like any write before the caller gets FINAL, since a node that
 * finds a claim of its own undecided after a crash withdraws it. */
static enum core_verdict await_commit(struct core *core,
                                      const struct msg_request *request,
                                      uint64_t completion_id,
                                      struct msg_response *response)
{
    struct msg_request committed = *request;

    committed.held = true;
    return core_await(core, &committed, completion_id, response);
}

/* A claim has several entries if it was resent to a node that had lost its disk, and the
 * peers have since returned the earlier ones. */
static void withdraw_all(struct core *core, const struct outcome *o, size_t space)
{
    struct entry claim = o->own;

    do
        note_withdraw(core, &o->key, &claim);
    while (note_find(note_latest(core, &o->key), &o->own.id, &claim) &&
           entries_is_own(core, &claim.at) && entries_fit(core, 1, space) &&
           !MUTANT(withdraw_one));
}

static enum core_verdict decide(struct core *core, const struct msg_request *request,
                                uint64_t completion_id, size_t space,
                                struct msg_response *response)
{
    const struct outcome o = outcome_of(core, request, true);

    if (!needs_decision(core, &o)) {
        /* The pending block has overwritten the claim, or decides it for a retry. */
        if (o.stored && !o.lost && request->late_fails && note_is_staged(core, &o.key))
            return await_commit(core, request, completion_id, response);
        respond(core, request, &o, response);
        return CORE_RESPONDED;
    }
    if (!entries_fit(core, 1, space)) {
        response->status = STATUS_UNKNOWN; /* note_collect() will withdraw the claim. */
        return core_gathered(core) ? CORE_SEAL_FIRST : CORE_RESPONDED;
    }
    if (!o.lost && (MUTANT(keep_late) ||
                    (response->status == STATUS_FINAL &&
                     core_all_agree_on(core, &o.own.at) && !compared_stale_value(&o)))) {
        if (MUTANT(final_undecided))
            return CORE_RESPONDED;
        note_drop(core, &o.key, &o.undo);
        return await_commit(core, request, completion_id, response);
    }
    withdraw_all(core, &o, space);
    refusal_set(response, o.lost ? REFUSAL_LOST_RACE : REFUSAL_WITHDRAWN, 0);
    response->text = note_value(core, note_latest(core, &o.key));
    return CORE_RESPONDED;
}

const struct component notes_component = {.name = "notes",
                                          .store = &note_store,
                                          .verbs = {&verb_specs[VERB_RECALL],
                                                    &verb_specs[VERB_REMEMBER],
                                                    &verb_specs[VERB_FORGET]},
                                          .read_level = READS_ENTRIES,
                                          .has_key = has_key,
                                          .find_prefix = prefix_match_find,
                                          .read = read_note,
                                          .submit = write_note,
                                          .settle = settle,
                                          .is_undecided = is_undecided,
                                          .decide = decide,
                                          .next = next,
                                          .check = entries_check,
                                          .apply = apply,
                                          .gather = note_collect,
                                          .due = note_collect_due};
