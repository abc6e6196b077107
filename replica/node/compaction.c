#include "replica/node/compaction.h"

#include <stdio.h>

#include "replica/block/mutant.h"

/* ---- checkpoints ---- */

enum err compaction_list(const struct compaction *compaction, uint64_t *numbers,
                         size_t *count)
{
    enum err err = checkpoint_list(compaction->disk, numbers, COMPACTION_SEEN, count);

    if (*count > COMPACTION_SEEN)
        *count = COMPACTION_SEEN;
    return err;
}

/* An old file was removed, or not: what to pass up. Nobody needs it, so it ends no node if it stays or has gone already. */
static enum err removed(struct compaction *compaction, const char *name, enum err err)
{
    if (err == ERR_EXISTS)
        snprintf(compaction->stays, sizeof compaction->stays, "%s", name);
    return err == ERR_NOT_FOUND || (err == ERR_EXISTS && !MUTANT(need_removal)) ? ERR_OK
                                                                                : err;
}

enum err compaction_remove(struct compaction *compaction, uint64_t below)
{
    uint64_t numbers[COMPACTION_REMOVED];
    char name[DISK_NAME_MAX + 1];
    size_t count;
    enum err err = checkpoint_list(compaction->disk, numbers, COMPACTION_REMOVED, &count);

    compaction->stays[0] = '\0';
    for (size_t i = 0; i < count && i < COMPACTION_REMOVED && err == ERR_OK; i++) {
        if (numbers[i] >= below || numbers[i] == compaction->last.number ||
            (numbers[i] == compaction->before.number && !MUTANT(keep_one)))
            continue;
        checkpoint_name(numbers[i], name);
        err = removed(compaction, name,
                      compaction->disk->ops->remove(compaction->disk, name, false));
    }
    return err;
}

enum err compaction_add(struct compaction *compaction, const struct wal_mark *mark)
{
    compaction->before = compaction->last;
    compaction->last = (struct checkpoint){.number = ++compaction->newest, .mark = *mark};
    compaction->alone = false;
    compaction->log = COMPACTION_RELEASES;
    return compaction_remove(compaction, UINT64_MAX);
}

void compaction_lose_last(struct compaction *compaction)
{
    compaction->last = compaction->before;
    compaction->before = (struct checkpoint){0};
    compaction->alone = true;
}

/* Bytes of a checkpoint's file; 0: it cannot be opened. */
static uint64_t size_of(const struct compaction *compaction, uint64_t number)
{
    const struct disk_ops *ops = compaction->disk->ops;
    char name[DISK_NAME_MAX + 1];
    struct disk_file *file;
    uint64_t size;

    checkpoint_name(number, name);
    if (number == 0 || ops->open(compaction->disk, name, &file) != ERR_OK)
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
static bool room_without_older(const struct compaction *compaction, const struct wal *wal,
                               uint64_t reading, uint64_t bytes)
{
    uint64_t lsn = lower(lower(compaction->last.mark.lsn, compaction->needed), reading);
    uint64_t gain = size_of(compaction, compaction->before.number) +
                    (compaction->log == COMPACTION_RELEASES ? log_below(wal, lsn) : 0);

    return gain >= bytes || compaction->disk->ops->room(compaction->disk) >= bytes - gain;
}

enum err compaction_make_room(struct compaction *compaction, const struct wal *wal,
                              uint64_t reading, const struct crypto *crypto,
                              uint64_t bytes, bool *made_room)
{
    struct checkpoint last;
    enum err err;

    *made_room = compaction->last.number != 0 && !compaction->alone &&
                 room_without_older(compaction, wal, reading, bytes);
    if (!*made_room)
        return ERR_OK;
    err = checkpoint_load(compaction->disk, compaction->last.number, crypto, NULL, &last);
    if (err != ERR_OK && !checkpoint_is_bad(err))
        return err;
    if (err != ERR_OK) {
        compaction_lose_last(compaction);
    } else {
        compaction->before = (struct checkpoint){.mark = compaction->last.mark};
        compaction->alone = true;
    }
    return compaction_remove(compaction, UINT64_MAX);
}

/* ---- the log ---- */

void compaction_need(struct compaction *compaction, uint64_t lsn)
{
    compaction->needed = lsn;
    if (compaction->log == COMPACTION_WHOLE)
        compaction->log = COMPACTION_RELEASES;
}

/* Up to where nobody needs the log. */
static uint64_t needless(const struct compaction *compaction, uint64_t reading)
{
    uint64_t lsn =
        MUTANT(release_newer) ? compaction->last.mark.lsn : compaction->before.mark.lsn;

    if (lsn > compaction->needed && !MUTANT(release_needed))
        lsn = compaction->needed;
    return lsn < reading ? lsn : reading;
}

bool compaction_has_needless(const struct compaction *compaction, const struct wal *wal,
                             uint64_t reading)
{
    return compaction->log == COMPACTION_RELEASES &&
           wal_releases(wal, needless(compaction, reading));
}

/* Two checkpoints are kept, so it takes two new ones at most until only peers need what is before the log's present end. */
bool compaction_wants_relief(struct compaction *compaction, const struct wal *wal,
                             uint64_t reading)
{
    if (compaction->log == COMPACTION_WHOLE)
        return wal_has_old(wal);
    if (!wal_releases(wal, lower(compaction->before.mark.lsn, reading)))
        return wal_releases(wal, lower(wal_mark(wal).lsn, reading));
    if (compaction->log == COMPACTION_REFUSED)
        compaction->log = COMPACTION_RELEASES;
    return false;
}

uint64_t compaction_for_peers(const struct compaction *compaction, const struct wal *wal,
                              uint64_t reading)
{
    uint64_t lsn = lower(compaction->before.mark.lsn, reading);

    return compaction->log == COMPACTION_RELEASES &&
                   !wal_releases(wal, lower(lsn, compaction->needed)) &&
                   wal_releases(wal, lsn)
               ? lsn
               : 0;
}

enum err compaction_release(struct compaction *compaction, struct wal *wal,
                            uint64_t reading)
{
    uint64_t first = wal_first(wal), offset;
    char name[DISK_NAME_MAX + 1];
    enum err err;

    if (compaction->log == COMPACTION_COPIES)
        compaction->log = COMPACTION_RELEASES;
    if (!compaction_has_needless(compaction, wal, reading))
        return ERR_OK;
    wal_place(wal, first, name, &offset);
    err = wal_release(wal, needless(compaction, reading));
    if (wal_first(wal) == first)
        compaction->log = err == ERR_AGAIN ? COMPACTION_COPIES : COMPACTION_REFUSED;
    return err == ERR_AGAIN ? ERR_OK : removed(compaction, name, err);
}
