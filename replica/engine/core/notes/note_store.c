#include "replica/engine/core/notes/note_store.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>

#include "common/base/minmax.h"
#include "replica/engine/core/capacity.h"
#include "replica/engine/core/internal.h"
#include "replica/engine/core/notes/label_notes.h"
#include "replica/engine/core/notes/legacy_claims.h"

enum {
    /* An outranked entry is kept this long, so that a retry of its write finds it. */
    OUTRANKED_MS = 10 * 1000,
    /* A tombstone or an expired entry is kept this long, to allow for clock skew. */
    GRACE_MS = 60 * 1000,
    VISITS_MAX = 512, /* keys per garbage collection, which blocks requests */
    /* An idle node collects at multiples of this, so that many drops share a block. */
    COLLECT_INTERVAL_MS = 1000,
    /* Longest wait before a retry, or before the wall clock is read again. */
    COLLECT_WAIT_MAX_MS = 60 * 1000,
};

static struct ordered_map *state_of(const struct core *core)
{
    return core_component_state(core, COMPONENT_NOTES);
}

/* ---- keys ---- */

enum key_kind { KEY_NOTE, KEY_LOCKS, KEY_RECEIPT };

static enum key_kind kind_of(const char *key, size_t len)
{
    const char *end = key + len, *nul = memchr(key, '\0', len);

    if (nul != NULL)
        nul = memchr(nul + 1, '\0', (size_t)(end - nul - 1));
    if (nul == NULL)
        return KEY_NOTE;
    return nul + 1 == end ? KEY_LOCKS : KEY_RECEIPT;
}

/* ---- stability ---- */

bool core_is_all_stable(const struct core *core)
{
    return note_index_of(core)->stable_version == ordered_map_version(state_of(core));
}

bool core_begin_barrier(struct core *core)
{
    struct note_index *index = note_index_of(core);

    if (index->barrier_version > index->stable_version)
        return false;
    index->barrier_version = ordered_map_version(state_of(core));
    return true;
}

void core_end_barrier(struct core *core)
{
    struct note_index *index = note_index_of(core);

    index->stable_version = index->barrier_version;
    core_recheck_held(core);
}

bool note_is_stable(const struct core *core, const struct note_key *key)
{
    return core_trusted_count(core) == 0 ||
           ordered_map_key_version(state_of(core), key->bytes, key->len) <=
               note_index_of(core)->stable_version;
}

/* ---- garbage collection ---- */

/* Returns true if keys that await collection could soon cause a write to be refused. */
static bool is_near_capacity(const struct core *core)
{
    const struct retained_keys retained = capacity_retained(core);
    const size_t keys = ordered_map_occupied(state_of(core)) +
                        note_index_of(core)->filled_count,
                 margin = keys / 8;

    return entries_is_full(core, keys + margin, keys + margin) ||
           retained.keys >= retained.max / 2;
}

/* Returns the time by which keys are collected. */
static uint64_t collection_time(const struct core *core)
{
    return is_near_capacity(core) ? core_wall(core) : core_confirmed_wall(core);
}

static uint64_t after(uint64_t time_ms, uint64_t wait_ms)
{
    return min_u64(time_ms, INT64_MAX) + wait_ms;
}

/* Returns when a key's only entry may have to be dropped, or UINT64_MAX for never. */
static uint64_t drop_time(const struct entry *entry)
{
    return min_u64(entry->ends_ms != 0 ? after(entry->ends_ms, GRACE_MS) : UINT64_MAX,
                   entry->text_len == 0 ? after(entry->requested_ms, GRACE_MS)
                                        : UINT64_MAX);
}

/* The examination of one key. */
struct visit {
    struct core *core;
    struct note_key key;
    size_t space;
    uint64_t now_ms;  /* from collection_time() */
    uint64_t next_ms; /* time of the next visit */
};

/* Returns true if `due_ms` has passed. Plans another visit for that time, or else a retry,
 * with backoff, in case the work cannot be done now. */
static bool is_due(struct visit *v, uint64_t due_ms)
{
    const uint64_t now_ms = v->now_ms;

    if (due_ms > now_ms) {
        v->next_ms = min_u64(v->next_ms, due_ms);
        return false;
    }
    v->next_ms =
        min_u64(v->next_ms, now_ms + COLLECT_INTERVAL_MS +
                                min_u64((now_ms - due_ms) / 2, COLLECT_WAIT_MAX_MS));
    return true;
}

static bool may_drop(const struct visit *v, const struct entry *entry)
{
    return entries_is_ours_to_drop(v->core, &entry->at) &&
           entries_fit(v->core, 1, v->space);
}

/* Releases the locks that no request waits for any more. */
static void drop_abandoned_locks(struct visit *v)
{
    struct entries_cursor c = note_durable(v->core, &v->key);
    struct entry lock;

    while (entries_next(&c, &lock))
        if (is_due(v, v->now_ms) && may_drop(v, &lock) &&
            !(id_equal(&lock.at.stream, core_current_stream(v->core)) &&
              core_is_held(v->core, &lock.id)))
            note_drop(v->core, &v->key, &lock);
}

static void drop_expired_receipts(struct visit *v)
{
    struct entries_cursor c = note_durable(v->core, &v->key);
    struct entry receipt;

    while (entries_next(&c, &receipt))
        if (is_due(v, receipt.ends_ms) && may_drop(v, &receipt))
            note_drop(v->core, &v->key, &receipt);
}

/* Withdraws a write that this node left undecided before its upgrade. Returns true if any
 * member has such a write on the key. */
static bool withdraw_legacy_claim(struct visit *v)
{
    struct entry claim;

    if (!legacy_claims_find_undecided(v->core, note_durable(v->core, &v->key), &claim))
        return false;
    if (is_due(v, v->now_ms) && may_drop(v, &claim))
        note_drop(v->core, &v->key, &claim);
    return true;
}

static bool is_expiring_label(const char *key, size_t len, const struct entry *winner)
{
    return winner->ends_ms != 0 && winner->text_len > 0 && label_notes_is_label(key, len);
}

/* Drops a key's obsolete entries. Losing entries go first, so that they cannot reappear
 * when the expired winner is dropped. */
static void drop_obsolete(struct visit *v)
{
    struct entries_cursor c = note_durable(v->core, &v->key);
    struct entry winner, loser;
    bool alone = true, stable;
    uint64_t drop_ms;

    if (!entries_next(&c, &winner))
        return;
    if (winner.ends_ms != 0 && !note_has_expired(&winner, v->now_ms))
        is_due(v, winner.ends_ms);
    if (withdraw_legacy_claim(v))
        return;
    if (is_expiring_label(v->key.bytes, v->key.len, &winner)) {
        if (is_due(v, v->now_ms) && entries_fit(v->core, 1, v->space))
            label_notes_keep(v->core, &v->key, &winner);
        return;
    }
    stable = note_is_stable(v->core, &v->key);
    for (; entries_next(&c, &loser); alone = false)
        if (is_due(v, after(loser.requested_ms, OUTRANKED_MS)) && stable &&
            may_drop(v, &loser))
            note_drop(v->core, &v->key, &loser);
    drop_ms = note_is_erased(v->core, v->key.bytes, v->key.len, &winner)
                  ? v->now_ms
                  : drop_time(&winner);
    if (winner.text_len > 0 && label_notes_is_erased(v->core, &v->key)) {
        drop_ms = v->now_ms;
        stable = stable && label_notes_is_oldest(v->core, &v->key);
    }
    if (alone && is_due(v, drop_ms) && stable && may_drop(v, &winner))
        note_drop(v->core, &v->key, &winner);
}

static void collect_key(struct visit *v)
{
    switch (kind_of(v->key.bytes, v->key.len)) {
    case KEY_NOTE:
        drop_obsolete(v);
        break;
    case KEY_LOCKS:
        drop_abandoned_locks(v);
        break;
    case KEY_RECEIPT:
        drop_expired_receipts(v);
        break;
    }
}

static void visit(struct core *core, const struct ordered_map_cursor *at, size_t space)
{
    struct visit v = {.core = core,
                      .space = space,
                      .now_ms = collection_time(core),
                      .next_ms = UINT64_MAX};

    assert(at->key_len <= sizeof v.key.bytes);
    v.key.len = at->key_len;
    memcpy(v.key.bytes, at->key, at->key_len);
    /* If the pending block changes the key, on_change() will set its timer. */
    if (!note_is_staged(core, &v.key))
        collect_key(&v);
    ordered_map_schedule(state_of(core), v.key.bytes, v.key.len, v.next_ms,
                         note_value_at(note_durable(core, &v.key), v.now_ms).len == 0);
}

void note_collect(struct core *core, size_t space)
{
    struct note_index *index = note_index_of(core);
    struct ordered_map_cursor at;

    for (size_t visits = 0;; visits++) {
        index->behind =
            ordered_map_first_due(state_of(core), &at) <= collection_time(core);
        if (!index->behind || visits == VISITS_MAX ||
            (space > 0 && core_gathered(core) && !entries_fit(core, 1, space)))
            return;
        visit(core, &at, space);
    }
}

uint64_t note_collect_due(const struct core *core)
{
    const uint64_t wall_ms = collection_time(core);
    struct ordered_map_cursor at;
    uint64_t due_ms = ordered_map_first_due(state_of(core), &at);

    if (due_ms == UINT64_MAX)
        return UINT64_MAX;
    if (note_index_of(core)->behind)
        return core_now(core);
    due_ms = min_u64(max_u64(due_ms, wall_ms), wall_ms + COLLECT_WAIT_MAX_MS);
    return core_now(core) + (due_ms - wall_ms) + COLLECT_INTERVAL_MS -
           due_ms % COLLECT_INTERVAL_MS;
}

/* ---- struct store ---- */

/* Sets the timer for a key's next visit. A key without a value takes no capacity. */
static bool on_change(struct ordered_map *state, const char *key, uint8_t key_len,
                      struct ordered_map_value value, bool decoding)
{
    struct entries_cursor c = entries_in(value);
    struct entry winner, loser;

    (void)decoding;
    /* No request can write a longer key, so only a faulty peer's checkpoint has one. */
    if (c.reader.left == 0 || key_len > ENTRIES_KEY_MAX)
        return true;
    if (!entries_next(&c, &winner))
        return ordered_map_schedule(state, key, key_len, UINT64_MAX, true);
    if (entries_next(&c, &loser) || is_expiring_label(key, key_len, &winner))
        return ordered_map_schedule(state, key, key_len, 0, winner.text_len == 0);
    if (winner.text_len == 0)
        return ordered_map_schedule(state, key, key_len,
                                    kind_of(key, key_len) == KEY_NOTE ? drop_time(&winner)
                                                                      : winner.ends_ms,
                                    true);
    return winner.ends_ms == 0 ||
           ordered_map_schedule(state, key, key_len, winner.ends_ms, false);
}

static void *create(size_t items_max, void (*hash)(struct hash *, const void *, size_t))
{
    struct note_index *index = calloc(1, sizeof *index);
    struct ordered_map *state =
        index != NULL ? ordered_map_create(items_max, hash) : NULL;

    if (state != NULL)
        ordered_map_set_index(state, index, on_change);
    else
        free(index);
    return state;
}

static void destroy(void *state)
{
    struct note_index *index = ordered_map_index(state);

    key_counts_clear(&index->filled);
    key_counts_clear(&index->emptied);
    free(index);
    ordered_map_destroy(state);
}

const struct store note_store =
    ENTRIES_STORE(create, destroy, ordered_map_clear, entries_decode_step);
