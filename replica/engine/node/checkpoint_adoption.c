#include "replica/engine/node/checkpoint_adoption.h"

#include <assert.h>
#include <stdlib.h>

#include "replica/engine/core/checkpoint.h"

/* Replaying this many bytes of log costs about as much as processing one item (such as a
 * counter) of a snapshot, the unit in which work is budgeted. Most of a log block is ids
 * and hashes. */
enum { ITEM_BYTES = 32 };

enum err adoption_begin(struct adoption *a, const struct core_config *config,
                        const struct wal *wal, struct holes *holes, uint8_t *state,
                        size_t len, const struct checkpoint_seal *seal,
                        const struct hash *hash)
{
    struct core *core = core_new(config);

    assert(a->phase == ADOPTION_NONE);
    if (core == NULL)
        return ERR_MEMORY;
    *a = (struct adoption){.phase = ADOPTION_DECODING,
                           .core = core,
                           .hash = *hash,
                           .seal = *seal,
                           .state = state,
                           .undecoded = reader_of(state, len),
                           .wal = wal,
                           .holes = holes};
    return ERR_OK;
}

/* Frees the buffers of the snapshot install and enters ADOPTION_FREEING, in which the
 * unused in-memory state `core` is freed incrementally. */
static void start_freeing(struct adoption *a, struct core *core)
{
    wal_reader_free(a->log);
    free(a->state);
    *a = (struct adoption){.phase = ADOPTION_FREEING, .core = core};
}

void adoption_close(struct adoption *a)
{
    if (a->phase == ADOPTION_NONE)
        return;
    start_freeing(a, a->core);
    core_free(a->core);
}

/* ---- log replay ---- */

static uint64_t log_end(const struct wal *wal)
{
    return wal_mark(wal).lsn;
}

static bool is_following(const struct adoption *a)
{
    return a->phase == ADOPTION_FOLLOWING || a->phase == ADOPTION_CHECKPOINTED;
}

static bool at_end(const struct adoption *a)
{
    return a->caught_up_lsn == log_end(a->wal);
}

/* Returns true if the current phase reads the log and has reached its end, so there is
 * nothing to do. */
static bool is_idle(const struct adoption *a)
{
    return (a->phase == ADOPTION_REPLAYING || is_following(a)) && at_end(a);
}

/* Returns how many bytes of log to replay in this slice. That is at least twice what was
 * appended since the previous slice, so that replay always catches up. */
static uint64_t replay_budget_bytes(struct adoption *a, size_t items)
{
    const uint64_t slice = (uint64_t)items * ITEM_BYTES, end = log_end(a->wal),
                   grown = 2 * (end - a->seen_lsn);

    a->seen_lsn = end;
    return grown > slice ? grown : slice;
}

/* Reads the next log frame. Unreadable parts of the log may be skipped (holes.h) only
 * before the phase ADOPTION_FOLLOWING. From then on, the log holds new local counts,
 * which the state being built from the peer's snapshot must not miss. */
static enum err read_frame(struct adoption *a, struct wal_frame *frame)
{
    enum err err;

    if (is_following(a))
        return wal_reader_next(a->log, frame);
    err = holes_next(a->holes, a->log, frame);
    a->phase = err == ERR_IO ? ADOPTION_BLOCKED : ADOPTION_REPLAYING;
    return err;
}

static enum err replay_slice(struct adoption *a, size_t items,
                             enum err (*apply)(struct core *core, const uint8_t *bytes,
                                               size_t len))
{
    uint64_t from, bytes = replay_budget_bytes(a, items);
    struct wal_frame frame;
    enum err err = ERR_OK;

    /* The peer's snapshot has been decoded and its buffer freed, and the log is open for
     * replay. */
    assert(a->state == NULL && a->log != NULL);
    from = wal_reader_lsn(a->log);
    while (err == ERR_OK && wal_reader_lsn(a->log) - from < bytes) {
        err = read_frame(a, &frame);
        if (err == ERR_OK)
            err = apply(a->core, frame.bytes, frame.len);
    }
    if (err == ERR_AGAIN)
        a->caught_up_lsn = log_end(a->wal);
    return err == ERR_AGAIN || a->phase == ADOPTION_BLOCKED ? ERR_OK : err;
}

/* ---- steps ---- */

static enum err decode_slice(struct adoption *a, struct core *old, size_t items)
{
    enum err err;

    assert(a->log == NULL); /* The snapshot is decoded before any log is replayed. */
    err = core_adopt(a->core, old, &a->undecoded, items);
    if (err != ERR_OK)
        return err == ERR_AGAIN ? ERR_OK : err;
    free(a->state);
    a->state = NULL;
    a->seen_lsn = log_end(a->wal);
    a->log = wal_reader_new(a->wal, 0);
    a->phase = ADOPTION_REPLAYING;
    return a->log != NULL ? ERR_OK : ERR_MEMORY;
}

static enum err copy_requests_slice(struct adoption *a, const struct core *old,
                                    size_t items)
{
    enum err err = core_adopt_requests(a->core, old, items);

    if (err == ERR_OK)
        a->phase = ADOPTION_FOLLOWING;
    return err == ERR_AGAIN ? ERR_OK : err;
}

static void free_slice(struct adoption *a, size_t items)
{
    if (!core_clear(a->core, items))
        return;
    core_free(a->core);
    *a = (struct adoption){.phase = ADOPTION_NONE};
}

enum err adoption_step(struct adoption *a, struct core *old, size_t items)
{
    /* `old`, the in-memory state that is serving requests, is never the one rebuilt or
     * freed here. */
    assert(a->core != old);
    if (is_idle(a))
        return ERR_OK;
    switch (a->phase) {
    case ADOPTION_NONE:
        break;
    case ADOPTION_DECODING:
        return decode_slice(a, old, items);
    case ADOPTION_REPLAYING:
    case ADOPTION_BLOCKED:
        return replay_slice(a, items, core_adopt_record);
    case ADOPTION_COPYING:
        return copy_requests_slice(a, old, items);
    case ADOPTION_FOLLOWING:
    case ADOPTION_CHECKPOINTED:
        return replay_slice(a, items, core_replay);
    case ADOPTION_FREEING:
        free_slice(a, items);
        break;
    }
    return ERR_OK;
}

/* ---- phase transitions ---- */

bool adoption_is_replayed(const struct adoption *a)
{
    return a->phase == ADOPTION_REPLAYING && at_end(a);
}

enum err adoption_freeze(struct adoption *a, const struct core *old)
{
    assert(adoption_is_replayed(a) && !core_has_unwritten(old));
    a->phase = ADOPTION_COPYING;
    return core_adopt_own(a->core, old);
}

enum err adoption_log(struct adoption *a, struct wal *wal)
{
    uint8_t bytes[BLOCK_ADOPTED_BYTES];
    struct writer w = writer_of(bytes, sizeof bytes);
    enum err err;

    assert(a->phase == ADOPTION_FOLLOWING && wal == a->wal);
    if (wal_room(wal) < sizeof bytes)
        return ERR_OK;
    write_u8(&w, BLOCK_ADOPTED);
    write_bytes(&w, a->hash.byte, HASH_BYTES);
    write_bytes(&w, a->seal.maker.byte, PUBLIC_KEY_BYTES);
    write_bytes(&w, a->seal.signature, SIGNATURE_BYTES);
    err = wal_append(wal, bytes, w.len);
    if (err == ERR_OK)
        err = wal_sync(wal);
    a->logged_lsn = wal_mark(wal).lsn;
    return err;
}

void adoption_checkpointed(struct adoption *a)
{
    assert(a->phase == ADOPTION_FOLLOWING);
    /* The installation of a peer's snapshot is recorded in the log before the resulting
     * state is checkpointed. */
    assert(a->logged_lsn != 0);
    a->phase = ADOPTION_CHECKPOINTED;
}

struct core *adoption_take_over(struct adoption *a, struct core *old)
{
    struct core *core = a->core;

    assert(a->phase == ADOPTION_CHECKPOINTED);
    /* The state built from the peer's snapshot has replayed the whole log, and the old
     * state has no block left to write. */
    assert(at_end(a) && !core_has_unwritten(old));
    core_take_over(core, old);
    start_freeing(a, old);
    return core;
}

void adoption_reject(struct adoption *a)
{
    assert(adoption_in_progress(a) && !is_following(a));
    start_freeing(a, a->core);
}

/* ---- status ---- */

bool adoption_in_progress(const struct adoption *a)
{
    return a->phase != ADOPTION_NONE && a->phase != ADOPTION_FREEING;
}

bool adoption_is_frozen(const struct adoption *a)
{
    return a->phase == ADOPTION_COPYING || is_following(a);
}

bool adoption_is_caught_up(const struct adoption *a)
{
    return is_following(a) && at_end(a);
}

bool adoption_has_work(const struct adoption *a)
{
    return a->phase != ADOPTION_NONE && a->phase != ADOPTION_BLOCKED && !is_idle(a);
}

uint64_t adoption_needed_lsn(const struct adoption *a)
{
    if (!adoption_in_progress(a))
        return UINT64_MAX;
    return a->log != NULL ? wal_reader_lsn(a->log) : 0;
}
