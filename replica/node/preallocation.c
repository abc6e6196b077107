#include "replica/node/preallocation.h"

#include <assert.h>
#include <inttypes.h>

#include "common/base/log.h"

enum {
    RETRY_MS = 1000,
    URGENT_RETRY_MS = 50, /* retry interval when the log is about to run out */
    /* With fewer free bytes than this, the disk is low on space. */
    LOW_SPACE_BYTES = 64 << 20,
    /* Maximum deduplication entries in a checkpoint when the disk is low on space. */
    LOW_SPACE_REQUESTS = 1 << 16,
    SPARE_DIVISOR = 4, /* A new segment must leave 1/SPARE_DIVISOR of its size free. */
};

/* ---- checkpoint draft ---- */

/* Returns how many deduplication entries a checkpoint may include. On a small or nearly
 * full disk, they must leave space for new counts. */
static size_t max_requests(uint64_t free_bytes)
{
    return free_bytes < LOW_SPACE_BYTES ? LOW_SPACE_REQUESTS : SIZE_MAX;
}

enum err preallocation_draft(struct preallocation *p, enum preallocation_state kind,
                             struct core *core, const struct wal_mark *end,
                             uint64_t number, const struct core_config *config)
{
    assert(p->draft == NULL);
    assert(kind == PREALLOCATION_CHECKPOINT || kind == PREALLOCATION_ADOPTED);
    p->draft_as = kind;
    p->mark = *end;
    p->wanted = false;
    return checkpoint_draft_new(core, max_requests(p->disk->ops->room(p->disk)), end,
                                number, config->crypto, &config->key, &p->draft);
}

bool preallocation_encodes(const struct preallocation *p)
{
    return p->draft != NULL && checkpoint_draft_file(p->draft) == NULL;
}

enum err preallocation_encode(struct preallocation *p, size_t items)
{
    enum err err =
        preallocation_encodes(p) ? checkpoint_draft_step(p->draft, items) : ERR_OK;

    return err == ERR_AGAIN ? ERR_OK : err;
}

static void drop_draft(struct preallocation *p)
{
    if (p->draft != NULL)
        checkpoint_draft_free(p->draft);
    p->draft = NULL;
}

/* ---- file creation ---- */

bool preallocation_is_under_way(const struct preallocation *p)
{
    return p->state >= PREALLOCATION_SEGMENT;
}

uint64_t preallocation_retry_ms(const struct preallocation *p, const struct wal *wal)
{
    bool urgent =
        (p->lacks_segment || p->missed > 0) && !p->takes_last && wal_nears_end(wal);

    assert(p->state == PREALLOCATION_FAILED || p->state == PREALLOCATION_LACKS_ROOM);
    return p->retry_ms - (urgent ? RETRY_MS - URGENT_RETRY_MS : 0);
}

bool preallocation_may_start(const struct preallocation *p, const struct wal *wal,
                             uint64_t now_ms)
{
    return p->state == PREALLOCATION_NOTHING ||
           (!preallocation_is_under_way(p) && now_ms >= preallocation_retry_ms(p, wal));
}

void preallocation_hurry(struct preallocation *p, uint64_t now_ms)
{
    if (p->lacks_segment)
        p->retry_ms = now_ms;
}

bool preallocation_lacks_room(struct preallocation *p, uint64_t now_ms)
{
    assert(p->draft == NULL && !preallocation_is_under_way(p));
    if (p->missed == 0 || p->disk->ops->room(p->disk) >= p->missed)
        return false;
    p->retry_ms = now_ms + RETRY_MS;
    return true;
}

void preallocation_waive_relief(struct preallocation *p)
{
    assert(!preallocation_is_under_way(p));
    p->state = PREALLOCATION_FAILED;
    p->takes_last = true;
}

void preallocation_repeat_relief(struct preallocation *p, uint64_t now_ms)
{
    assert(!preallocation_is_under_way(p));
    p->state = PREALLOCATION_LACKS_ROOM;
    p->retry_ms = now_ms;
}

enum err preallocation_start(struct preallocation *p, struct wal *wal)
{
    bool emergency = p->state == PREALLOCATION_LACKS_ROOM && p->draft != NULL;

    assert(!preallocation_is_under_way(p)); /* The disk creates one file at a time. */
    if (!emergency && wal_wants_segment(wal, &p->make)) {
        p->make.spare = p->takes_last ? 0 : p->make.size / SPARE_DIVISOR;
        p->state = PREALLOCATION_SEGMENT;
    } else if (p->draft != NULL && !preallocation_encodes(p)) {
        p->make = *checkpoint_draft_file(p->draft);
        p->state = emergency && p->draft_as == PREALLOCATION_CHECKPOINT
                       ? PREALLOCATION_RELIEF
                       : p->draft_as;
    } else {
        return ERR_OK;
    }
    return p->disk->ops->make(p->disk, &p->make);
}

/* Records a failed file creation and schedules the retry. Only the first failure in a row
 * is logged, not every retry. */
static void record_failure(struct preallocation *p, enum err err, const struct wal *wal,
                           uint64_t now_ms)
{
    p->wanted = p->wanted || p->state == PREALLOCATION_CHECKPOINT;
    if (p->state == PREALLOCATION_SEGMENT)
        p->lacks_segment = err == ERR_FULL;
    else
        p->missed = err == ERR_FULL ? p->make.size : 0;
    p->state = p->state == PREALLOCATION_SEGMENT ? PREALLOCATION_LACKS_ROOM
                                                 : PREALLOCATION_FAILED;
    p->retry_ms = now_ms + RETRY_MS;
    if (p->full)
        return;
    p->full = true;
    log_error("cannot make %s (%" PRIu64 " KiB): %s: %s; trying again every second",
              p->make.name, p->make.size / 1024, err_name(err),
              wal_room(wal) > 0 ? "counting goes on while the log has room"
                                : "new counts are refused until there is room");
}

enum preallocation_state preallocation_end(struct preallocation *p, const struct wal *wal,
                                           uint64_t now_ms)
{
    const enum preallocation_state finished = p->state;
    enum err err =
        preallocation_is_under_way(p) ? p->disk->ops->made(p->disk) : ERR_AGAIN;

    if (err == ERR_AGAIN)
        return PREALLOCATION_NOTHING;
    /* A checkpoint is only written from a fully encoded draft. */
    assert(finished == PREALLOCATION_SEGMENT ||
           (p->draft != NULL && !preallocation_encodes(p)));
    if (finished != PREALLOCATION_SEGMENT)
        drop_draft(p);
    if (err != ERR_OK) {
        record_failure(p, err, wal, now_ms);
        return PREALLOCATION_NOTHING;
    }
    p->state = PREALLOCATION_NOTHING;
    if (finished == PREALLOCATION_SEGMENT)
        p->lacks_segment = p->takes_last = false;
    else
        p->missed = 0;
    if (p->full && finished != PREALLOCATION_RELIEF) {
        log_info("%s was made: all is well again", p->make.name);
        p->full = false;
    }
    return finished;
}

void preallocation_close(struct preallocation *p)
{
    enum err err = preallocation_is_under_way(p) ? p->disk->ops->made(p->disk) : ERR_OK;

    assert(err != ERR_AGAIN);
    drop_draft(p);
}
