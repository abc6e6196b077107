#include "replica/node/compaction.h"

#include <stdio.h>

#include "replica/block/mutant.h"

/* ---- checkpoints ---- */

enum err kept_list(const struct kept *kept, uint64_t *numbers, size_t *count)
{
    enum err err = checkpoint_list(kept->disk, numbers, KEPT_SEEN, count);

    if (*count > KEPT_SEEN)
        *count = KEPT_SEEN;
    return err;
}

/* An old file was removed, or not: what to pass up. Nobody needs it, so it ends no node if it stays or has gone already. */
static enum err removed(struct kept *kept, const char *name, enum err err)
{
    if (err == ERR_EXISTS)
        snprintf(kept->stays, sizeof kept->stays, "%s", name);
    return err == ERR_NOT_FOUND || (err == ERR_EXISTS && !MUTANT(need_removal)) ? ERR_OK
                                                                                : err;
}

enum err kept_remove(struct kept *kept, uint64_t below)
{
    uint64_t numbers[KEPT_REMOVED];
    char name[DISK_NAME_MAX + 1];
    size_t count;
    enum err err = checkpoint_list(kept->disk, numbers, KEPT_REMOVED, &count);

    kept->stays[0] = '\0';
    for (size_t i = 0; i < count && i < KEPT_REMOVED && err == ERR_OK; i++) {
        if (numbers[i] >= below || numbers[i] == kept->last.number ||
            (numbers[i] == kept->before.number && !MUTANT(keep_one)))
            continue;
        checkpoint_name(numbers[i], name);
        err = removed(kept, name, kept->disk->ops->remove(kept->disk, name, false));
    }
    return err;
}

enum err kept_add(struct kept *kept, const struct wal_mark *mark)
{
    kept->before = kept->last;
    kept->last = (struct checkpoint){.number = ++kept->newest, .mark = *mark};
    kept->alone = false;
    kept->log = KEPT_RELEASES;
    return kept_remove(kept, UINT64_MAX);
}

void kept_lose_last(struct kept *kept)
{
    kept->last = kept->before;
    kept->before = (struct checkpoint){0};
    kept->alone = true;
}

/* Bytes of a checkpoint's file; 0: it cannot be opened. */
static uint64_t size_of(const struct kept *kept, uint64_t number)
{
    const struct disk_ops *ops = kept->disk->ops;
    char name[DISK_NAME_MAX + 1];
    struct disk_file *file;
    uint64_t size;

    checkpoint_name(number, name);
    if (number == 0 || ops->open(kept->disk, name, &file) != ERR_OK)
        return 0;
    if (ops->size(file, &size) != ERR_OK)
        size = 0;
    ops->close(file);
    return size;
}

/* Bytes of the whole segments below this LSN. */
static uint64_t log_below(const struct wal *wal, uint64_t lsn)
{
    char name[DISK_NAME_MAX + 1];
    uint64_t offset;

    if (!wal_releases(wal, lsn))
        return 0;
    wal_place(wal, lsn, name, &offset);
    return lsn - offset - wal_first(wal);
}

static uint64_t lower(uint64_t a, uint64_t b)
{
    return a < b ? a : b;
}

/* True if there is room for so many bytes once the older checkpoint is gone. */
static bool room_without_older(const struct kept *kept, const struct wal *wal,
                               uint64_t reading, uint64_t bytes)
{
    uint64_t lsn = lower(lower(kept->last.mark.lsn, kept->needed), reading);
    uint64_t gain = size_of(kept, kept->before.number) +
                    (kept->log == KEPT_RELEASES ? log_below(wal, lsn) : 0);

    return gain >= bytes || kept->disk->ops->room(kept->disk) >= bytes - gain;
}

enum err kept_make_room(struct kept *kept, const struct wal *wal, uint64_t reading,
                        const struct crypto *crypto, uint64_t bytes, bool *made_room)
{
    struct checkpoint last;
    enum err err;

    *made_room = kept->last.number != 0 && !kept->alone &&
                 room_without_older(kept, wal, reading, bytes);
    if (!*made_room)
        return ERR_OK;
    err = checkpoint_load(kept->disk, kept->last.number, crypto, NULL, &last);
    if (err != ERR_OK && !checkpoint_is_bad(err))
        return err;
    if (err != ERR_OK) {
        kept_lose_last(kept);
    } else {
        kept->before = (struct checkpoint){.mark = kept->last.mark};
        kept->alone = true;
    }
    return kept_remove(kept, UINT64_MAX);
}

/* ---- the log ---- */

void kept_need(struct kept *kept, uint64_t lsn)
{
    kept->needed = lsn;
    if (kept->log == KEPT_WHOLE)
        kept->log = KEPT_RELEASES;
}

/* Up to where nobody needs the log. */
static uint64_t needless(const struct kept *kept, uint64_t reading)
{
    uint64_t lsn = MUTANT(release_newer) ? kept->last.mark.lsn : kept->before.mark.lsn;

    if (lsn > kept->needed && !MUTANT(release_needed))
        lsn = kept->needed;
    return lsn < reading ? lsn : reading;
}

bool kept_has_needless(const struct kept *kept, const struct wal *wal, uint64_t reading)
{
    return kept->log == KEPT_RELEASES && wal_releases(wal, needless(kept, reading));
}

/* Two checkpoints are kept, so it takes two new ones at most until only peers need what is before the log's present end. */
bool kept_wants_relief(struct kept *kept, const struct wal *wal, uint64_t reading)
{
    if (kept->log == KEPT_WHOLE)
        return wal_has_old(wal);
    if (!wal_releases(wal, lower(kept->before.mark.lsn, reading)))
        return wal_releases(wal, lower(wal_mark(wal).lsn, reading));
    if (kept->log == KEPT_REFUSED)
        kept->log = KEPT_RELEASES;
    return false;
}

uint64_t kept_for_peers(const struct kept *kept, const struct wal *wal, uint64_t reading)
{
    uint64_t lsn = lower(kept->before.mark.lsn, reading);

    return kept->log == KEPT_RELEASES && !wal_releases(wal, lower(lsn, kept->needed)) &&
                   wal_releases(wal, lsn)
               ? lsn
               : 0;
}

enum err kept_release(struct kept *kept, struct wal *wal, uint64_t reading)
{
    uint64_t first = wal_first(wal), offset;
    char name[DISK_NAME_MAX + 1];
    enum err err;

    if (kept->log == KEPT_COPIES)
        kept->log = KEPT_RELEASES;
    if (!kept_has_needless(kept, wal, reading))
        return ERR_OK;
    wal_place(wal, first, name, &offset);
    err = wal_release(wal, needless(kept, reading));
    if (wal_first(wal) == first)
        kept->log = err == ERR_AGAIN ? KEPT_COPIES : KEPT_REFUSED;
    return err == ERR_AGAIN ? ERR_OK : removed(kept, name, err);
}
