#include "replica/node/file_preallocation.h"

#include <assert.h>
#include <inttypes.h>

#include "common/base/log.h"

enum {
    RETRY_MS = 1000,
    URGENT_RETRY_MS = 50, /* retry interval when the log is about to run out */
    /* With fewer free bytes than this, the disk is low on space. */
    LOW_SPACE_BYTES = 64 << 20,
    /* Maximum request ids (kept to detect retries) in a checkpoint when the disk is low
     * on space. */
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

enum err preallocation_begin_draft(struct preallocation *p, enum preallocation_state kind,
                                   struct core *core, const struct wal_mark *end,
                                   uint64_t number, const struct core_config *config)
{
    assert(p->draft == NULL);
    assert(kind == PREALLOCATION_CHECKPOINT || kind == PREALLOCATION_ADOPTED);
    p->draft_kind = kind;
    p->mark = *end;
    p->checkpoint_wanted = false;
    return checkpoint_draft_new(core, max_requests(p->disk->ops->room(p->disk)), end,
                                number, config->crypto, &config->key, &p->draft);
}

bool preallocation_is_encoding(const struct preallocation *p)
{
    return p->draft != NULL && checkpoint_draft_file(p->draft) == NULL;
}

enum err preallocation_encode(struct preallocation *p, size_t items)
{
    enum err err =
        preallocation_is_encoding(p) ? checkpoint_draft_step(p->draft, items) : ERR_OK;

    return err == ERR_AGAIN ? ERR_OK : err;
}

static void drop_draft(struct preallocation *p)
{
    if (p->draft != NULL)
        checkpoint_draft_free(p->draft);
    p->draft = NULL;
}

/* ---- file creation ---- */

bool preallocation_in_progress(const struct preallocation *p)
{
    return p->state >= PREALLOCATION_SEGMENT;
}

uint64_t preallocation_retry_ms(const struct preallocation *p, const struct wal *wal)
{
    bool urgent = (p->segment_no_space || p->failed_checkpoint_bytes > 0) &&
                  !p->use_reserve && wal_nears_end(wal);

    assert(p->state == PREALLOCATION_FAILED || p->state == PREALLOCATION_NO_SPACE);
    return p->retry_ms - (urgent ? RETRY_MS - URGENT_RETRY_MS : 0);
}

bool preallocation_may_start(const struct preallocation *p, const struct wal *wal,
                             uint64_t now_ms)
{
    return p->state == PREALLOCATION_IDLE ||
           (!preallocation_in_progress(p) && now_ms >= preallocation_retry_ms(p, wal));
}

void preallocation_space_freed(struct preallocation *p, uint64_t now_ms)
{
    if (p->segment_no_space)
        p->retry_ms = now_ms;
}

bool preallocation_defer_checkpoint(struct preallocation *p, uint64_t now_ms)
{
    assert(p->draft == NULL && !preallocation_in_progress(p));
    if (p->failed_checkpoint_bytes == 0 ||
        p->disk->ops->room(p->disk) >= p->failed_checkpoint_bytes)
        return false;
    p->retry_ms = now_ms + RETRY_MS;
    return true;
}

void preallocation_skip_emergency(struct preallocation *p)
{
    assert(!preallocation_in_progress(p));
    p->state = PREALLOCATION_FAILED;
    p->use_reserve = true;
}

void preallocation_retry_emergency(struct preallocation *p, uint64_t now_ms)
{
    assert(!preallocation_in_progress(p));
    p->state = PREALLOCATION_NO_SPACE;
    p->retry_ms = now_ms;
}

enum err preallocation_start(struct preallocation *p, struct wal *wal)
{
    bool emergency = p->state == PREALLOCATION_NO_SPACE && p->draft != NULL;

    assert(!preallocation_in_progress(p)); /* The disk creates one file at a time. */
    if (!emergency && wal_wants_segment(wal, &p->make)) {
        p->make.spare = p->use_reserve ? 0 : p->make.size / SPARE_DIVISOR;
        p->state = PREALLOCATION_SEGMENT;
    } else if (p->draft != NULL && !preallocation_is_encoding(p)) {
        p->make = *checkpoint_draft_file(p->draft);
        p->state = emergency && p->draft_kind == PREALLOCATION_CHECKPOINT
                       ? PREALLOCATION_EMERGENCY
                       : p->draft_kind;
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
    p->checkpoint_wanted = p->checkpoint_wanted || p->state == PREALLOCATION_CHECKPOINT;
    if (p->state == PREALLOCATION_SEGMENT)
        p->segment_no_space = err == ERR_FULL;
    else
        p->failed_checkpoint_bytes = err == ERR_FULL ? p->make.size : 0;
    p->state =
        p->state == PREALLOCATION_SEGMENT ? PREALLOCATION_NO_SPACE : PREALLOCATION_FAILED;
    p->retry_ms = now_ms + RETRY_MS;
    if (p->failing)
        return;
    p->failing = true;
    log_error("cannot create %s (%" PRIu64 " KiB): %s: %s; retrying every second",
              p->make.name, p->make.size / 1024, err_name(err),
              wal_room(wal) > 0 ? "counting continues while the log has space"
                                : "new counts are refused until there is free space");
}

enum preallocation_state preallocation_poll(struct preallocation *p,
                                            const struct wal *wal, uint64_t now_ms)
{
    const enum preallocation_state finished = p->state;
    enum err err = preallocation_in_progress(p) ? p->disk->ops->made(p->disk) : ERR_AGAIN;

    if (err == ERR_AGAIN)
        return PREALLOCATION_IDLE;
    /* A checkpoint file is written only after its contents (the draft) are fully encoded
     * in memory. */
    assert(finished == PREALLOCATION_SEGMENT ||
           (p->draft != NULL && !preallocation_is_encoding(p)));
    if (finished != PREALLOCATION_SEGMENT)
        drop_draft(p);
    if (err != ERR_OK) {
        record_failure(p, err, wal, now_ms);
        return PREALLOCATION_IDLE;
    }
    p->state = PREALLOCATION_IDLE;
    if (finished == PREALLOCATION_SEGMENT)
        p->segment_no_space = p->use_reserve = false;
    else
        p->failed_checkpoint_bytes = 0;
    if (p->failing && finished != PREALLOCATION_EMERGENCY) {
        log_info("created %s: back to normal", p->make.name);
        p->failing = false;
    }
    return finished;
}

void preallocation_close(struct preallocation *p)
{
    enum err err = preallocation_in_progress(p) ? p->disk->ops->made(p->disk) : ERR_OK;

    assert(err != ERR_AGAIN);
    drop_draft(p);
}
