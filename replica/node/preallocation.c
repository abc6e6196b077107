#include "replica/node/preallocation.h"

#include <assert.h>
#include <inttypes.h>

#include "common/base/log.h"

enum {
    MAKE_RETRY_MS = 1000,
    MAKE_SOON_MS = 50,             /* while callers would soon wait for the log */
    MAKE_SHORT = 64 << 20,         /* With less room, in bytes, a checkpoint has */
    MAKE_REQUESTS_SHORT = 1 << 16, /* the last so many requests. */
    SPARE = 4,                     /* A segment leaves this part of its size free. */
};

/* ---- the draft ---- */

/* On a small disk, or one that is nearly full, repeats have to leave room for new counts. */
static size_t requests_for(uint64_t room)
{
    return room < MAKE_SHORT ? MAKE_REQUESTS_SHORT : SIZE_MAX;
}

enum err preallocation_draft(struct preallocation *m, enum preallocation_state as,
                             struct core *core, const struct wal_mark *end,
                             uint64_t number, const struct core_config *config)
{
    assert(m->draft == NULL);
    m->draft_as = as;
    m->mark = *end;
    m->wanted = false;
    return checkpoint_draft_new(core, requests_for(m->disk->ops->room(m->disk)), end,
                                number, config->crypto, &config->key, &m->draft);
}

bool preallocation_encodes(const struct preallocation *m)
{
    return m->draft != NULL && checkpoint_draft_file(m->draft) == NULL;
}

enum err preallocation_encode(struct preallocation *m, size_t items)
{
    enum err err =
        preallocation_encodes(m) ? checkpoint_draft_step(m->draft, items) : ERR_OK;

    return err == ERR_AGAIN ? ERR_OK : err;
}

static void drop_draft(struct preallocation *m)
{
    if (m->draft != NULL)
        checkpoint_draft_free(m->draft);
    m->draft = NULL;
}

/* ---- the disk ---- */

bool preallocation_is_under_way(const struct preallocation *m)
{
    return m->state >= PREALLOCATION_SEGMENT;
}

uint64_t preallocation_retry_ms(const struct preallocation *m, const struct wal *wal)
{
    bool soon =
        (m->lacks_segment || m->missed > 0) && !m->takes_last && wal_nears_end(wal);

    return m->retry_ms - (soon ? MAKE_RETRY_MS - MAKE_SOON_MS : 0);
}

bool preallocation_may_start(const struct preallocation *m, const struct wal *wal,
                             uint64_t now_ms)
{
    return m->state == PREALLOCATION_NOTHING ||
           (!preallocation_is_under_way(m) && now_ms >= preallocation_retry_ms(m, wal));
}

void preallocation_hurry(struct preallocation *m, uint64_t now_ms)
{
    if (m->lacks_segment)
        m->retry_ms = now_ms;
}

bool preallocation_lacks_room(struct preallocation *m, uint64_t now_ms)
{
    if (m->missed == 0 || m->disk->ops->room(m->disk) >= m->missed)
        return false;
    m->retry_ms = now_ms + MAKE_RETRY_MS;
    return true;
}

void preallocation_waive_relief(struct preallocation *m)
{
    assert(!preallocation_is_under_way(m));
    m->state = PREALLOCATION_FAILED;
    m->takes_last = true;
}

void preallocation_repeat_relief(struct preallocation *m, uint64_t now_ms)
{
    assert(!preallocation_is_under_way(m));
    m->state = PREALLOCATION_LACKS_ROOM;
    m->retry_ms = now_ms;
}

enum err preallocation_start(struct preallocation *m, struct wal *wal)
{
    bool relief = m->state == PREALLOCATION_LACKS_ROOM && m->draft != NULL;

    if (!relief && wal_wants_segment(wal, &m->make)) {
        m->make.spare = m->takes_last ? 0 : m->make.size / SPARE;
        m->state = PREALLOCATION_SEGMENT;
    } else if (m->draft != NULL && !preallocation_encodes(m)) {
        m->make = *checkpoint_draft_file(m->draft);
        m->state = relief && m->draft_as == PREALLOCATION_CHECKPOINT
                       ? PREALLOCATION_RELIEF
                       : m->draft_as;
    } else {
        return ERR_OK;
    }
    return m->disk->ops->make(m->disk, &m->make);
}

/* Logged when trouble begins and when it ends, not every second. */
static void make_failed(struct preallocation *m, enum err err, const struct wal *wal,
                        uint64_t now_ms)
{
    m->wanted = m->wanted || m->state == PREALLOCATION_CHECKPOINT;
    if (m->state == PREALLOCATION_SEGMENT)
        m->lacks_segment = err == ERR_FULL;
    else
        m->missed = err == ERR_FULL ? m->make.size : 0;
    m->state = m->state == PREALLOCATION_SEGMENT ? PREALLOCATION_LACKS_ROOM
                                                 : PREALLOCATION_FAILED;
    m->retry_ms = now_ms + MAKE_RETRY_MS;
    if (m->full)
        return;
    m->full = true;
    log_error("cannot make %s (%" PRIu64 " KiB): %s: %s; trying again every second",
              m->make.name, m->make.size / 1024, err_name(err),
              wal_room(wal) > 0 ? "counting goes on while the log has room"
                                : "new counts are refused until there is room");
}

enum preallocation_state preallocation_end(struct preallocation *m, const struct wal *wal,
                                           uint64_t now_ms)
{
    const enum preallocation_state what = m->state;
    enum err err =
        preallocation_is_under_way(m) ? m->disk->ops->made(m->disk) : ERR_AGAIN;

    if (err == ERR_AGAIN)
        return PREALLOCATION_NOTHING;
    if (what != PREALLOCATION_SEGMENT)
        drop_draft(m);
    if (err != ERR_OK) {
        make_failed(m, err, wal, now_ms);
        return PREALLOCATION_NOTHING;
    }
    m->state = PREALLOCATION_NOTHING;
    if (what == PREALLOCATION_SEGMENT)
        m->lacks_segment = m->takes_last = false;
    else
        m->missed = 0;
    if (m->full && what != PREALLOCATION_RELIEF) {
        log_info("%s was made: all is well again", m->make.name);
        m->full = false;
    }
    return what;
}

void preallocation_close(struct preallocation *m)
{
    enum err err = preallocation_is_under_way(m) ? m->disk->ops->made(m->disk) : ERR_OK;

    assert(err != ERR_AGAIN);
    drop_draft(m);
}
