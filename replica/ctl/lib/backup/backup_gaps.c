#include "replica/ctl/lib/backup/backup_gaps.h"

#include <stdio.h>
#include <string.h>

#include "common/base/clock.h"
#include "common/base/minmax.h"
#include "replica/ctl/lib/history/history.h"
#include "replica/engine/block/block.h"
#include "replica/engine/dir/gap_files.h"
#include "replica/engine/disk/dir_snapshot.h"
#include "replica/engine/log/segment_frames.h"
#include "replica/output/out.h"

/* A damaged list of gaps must not prevent a backup or a restore. */
static enum err load(const char *path, struct gap_list *gaps)
{
    const enum err err = gap_file_load(path, gaps);

    if (err == ERR_OK || err == ERR_MEMORY)
        return err;
    ctl_complain("warning: cannot read all of the file %s: %s", path, err_name(err));
    return ERR_OK;
}

static enum err save(const struct place *place, const char *name, struct gap_list *gaps,
                     enum err err)
{
    if (err == ERR_OK && gaps->count > 0)
        err = gap_file_save(place->folder, name, gaps, place->owner, place->group);
    gap_list_clear(gaps);
    return err;
}

static enum err copy(const char *dir, const char *from, const struct place *place,
                     const char *to)
{
    char path[PATH_MAX + sizeof "/" GAPS_DISMISSED_FILE_IN_BACKUP];
    struct gap_list gaps = {0};

    snprintf(path, sizeof path, "%s/%s", dir, from);
    return save(place, to, &gaps, load(path, &gaps));
}

uint64_t backup_gaps_synced_ms(struct ctl *ctl, uint64_t made_ms)
{
    struct history_node node;
    const struct completeness_query query = {
        .until_ms = made_ms, .node = &node, .log = &(struct history_extent){0}};
    struct completeness result = {0};
    uint64_t synced_ms = made_ms;

    if (history_get_node(ctl, &node) == CTL_OK)
        (void)completeness_check(&query, &result);
    for (size_t i = 0; i < result.count; i++) {
        const struct shortfall *s = &result.shortfall[i];

        if (s->since_ms != 0 && (shortfall_rules[s->cause].consumers & FOR_BACKUP))
            synced_ms = min_u64(synced_ms, s->since_ms);
    }
    completeness_clear(&result);
    json_decref(node.peers);
    return synced_ms;
}

enum err backup_gaps_save(const struct place *backup, bool running, uint64_t made_ms)
{
    struct outage outage;
    const struct gap earlier = gap_stamps_read_outage(running, &outage);
    const struct gap present = outage_enter(&outage, OUTAGE_NONE, made_ms);
    struct gap_list gaps = {0};
    enum err err = load(GAPS_FILE, &gaps);

    if (err == ERR_OK)
        err = gap_list_add(&gaps, &earlier);
    if (err == ERR_OK)
        err = gap_list_add(&gaps, &present);
    if (err == ERR_OK)
        err = copy(".", GAPS_LEARNED_FILE, backup, GAPS_LEARNED_FILE);
    if (err == ERR_OK)
        err = copy(".", GAPS_DISMISSED_FILE, backup, GAPS_DISMISSED_FILE_IN_BACKUP);
    return save(backup, GAPS_FILE_IN_BACKUP, &gaps, err);
}

static bool has_only_skips(const struct wal_frame *frame)
{
    struct block block;
    struct block_cursor cursor;
    struct op op;

    if (block_decode(frame->bytes, frame->len, &crypto_real, &block) != ERR_OK)
        return false;
    cursor = block_ops(&block);
    while (block_next_op(&cursor, &op)) {
        if (!id_is_correction(&op.id) || op.text_len != sizeof SKIP_REASON - 1 ||
            memcmp(op.text, SKIP_REASON, op.text_len) != 0)
            return false;
    }
    return true;
}

struct comparison {
    const struct wal_mark *backup_end;
    bool equal; /* whether the frames so far are the backup's, followed only by skips */
};

static enum err compare_frame(void *arg, const struct wal_frame *frame)
{
    struct comparison *c = arg;

    if (frame->lsn < c->backup_end->lsn)
        c->equal = frame->check == c->backup_end->check;
    else
        c->equal = c->equal && has_only_skips(frame);
    return ERR_OK;
}

/* Returns true if the directory's log can be read to its end, and `fn` accepts every frame. */
static bool scan_log(const char *dir, wal_frame_fn *fn, void *arg, struct wal_end *end)
{
    char path[PATH_MAX + sizeof "/log"];
    struct disk *disk;
    enum err err;

    snprintf(path, sizeof path, "%s/log", dir);
    if (disk_snapshot_open(path, &disk) != ERR_OK)
        return false;
    err = wal_scan(disk, NULL, fn, arg, end);
    disk_snapshot_close(disk);
    return err == ERR_OK && !end->torn;
}

static enum err refuse_frame(void *arg, const struct wal_frame *frame)
{
    (void)arg, (void)frame;
    return ERR_REFUSED;
}

bool backup_gaps_log_is_empty(const char *dir)
{
    struct wal_end end;

    return scan_log(dir, refuse_frame, NULL, &end) && end.first == 0;
}

/* Returns true if the log ends at `mark`, apart from the corrections of a restore's --skip. */
static bool log_ends_at(const char *dir, const struct wal_mark *mark)
{
    struct comparison comparison = {.backup_end = mark};
    struct wal_end end;

    return scan_log(dir, compare_frame, &comparison, &end) &&
           (comparison.equal ||
            (end.mark.lsn == mark->lsn && end.mark.check == mark->check));
}

static enum err refuse_later_writes(void *since_ms, const struct wal_frame *frame)
{
    struct block_head head;

    return frame_peek_block(frame, &head) && head.stamp_ms > *(uint64_t *)since_ms &&
                   !has_only_skips(frame)
               ? ERR_REFUSED
               : ERR_OK;
}

/* Returns the gap of the directory's latest restore, which lasts from the backup to the restore.
 * It is empty if there is none. */
static struct gap find_last_restore(const char *dir)
{
    char path[PATH_MAX + sizeof "/" GAPS_FILE];
    struct gap_list gaps = {0};
    struct gap last = {0};

    snprintf(path, sizeof path, "%s/" GAPS_FILE, dir);
    (void)gap_file_load(path, &gaps);
    for (size_t i = 0; i < gaps.count; i++) {
        const struct gap *gap = &gaps.gap[i];

        if ((gap->cause == GAP_RESTORE || gap->cause == GAP_RESTORING) &&
            gap->until_ms > last.until_ms)
            last = *gap;
    }
    gap_list_clear(&gaps);
    return last;
}

/* Finds the former directory that was last in use before before_ms. Returns that time, or 0. */
static uint64_t find_last_used(const char *state_dir, uint64_t before_ms,
                               char last[PATH_MAX])
{
    char dir[PATH_MAX], alive[PATH_MAX + sizeof "/" GAP_STAMP_ALIVE];
    uint64_t last_ms = 0;

    for (unsigned next = 0; gap_next_old_dir(state_dir, true, &next, dir);) {
        uint64_t alive_ms;

        snprintf(alive, sizeof alive, "%s/" GAP_STAMP_ALIVE, dir);
        alive_ms = gap_stamp_read(alive);
        if (alive_ms > last_ms && alive_ms < before_ms) {
            last_ms = alive_ms;
            snprintf(last, PATH_MAX, "%s", dir);
        }
    }
    return last_ms;
}

bool backup_gaps_loses_nothing(const char *state_dir, const struct wal_mark *end,
                               uint64_t made_ms)
{
    uint64_t alive_ms = UINT64_MAX, replaced_ms = clock_wall_ms();
    char dir[PATH_MAX];

    while ((alive_ms = find_last_used(state_dir, alive_ms, dir)) != 0 &&
           alive_ms + GAP_DOWNTIME_MIN_MS >= replaced_ms) {
        struct gap restore = find_last_restore(dir);
        struct wal_end dir_end;

        /* A log that ends with the backup proves nothing if a restore has made it so. */
        if (restore.until_ms <= made_ms)
            return log_ends_at(dir, end);
        if (!scan_log(dir, refuse_later_writes, &restore.since_ms, &dir_end))
            return false;
        replaced_ms = restore.until_ms;
    }
    return false;
}

enum err backup_gaps_restore(const char *path, uint64_t lost_since_ms,
                             uint64_t restored_ms, const struct place *state_dir)
{
    const struct gap lost = gap_of_all(GAP_RESTORING, lost_since_ms, restored_ms);
    char file[PATH_MAX + sizeof "/" GAPS_FILE_IN_BACKUP];
    struct gap_list gaps = {0};
    enum err err;

    snprintf(file, sizeof file, "%s/" GAPS_FILE_IN_BACKUP, path);
    err = load(file, &gaps);
    if (err == ERR_OK)
        err = gap_list_add(&gaps, &lost);
    if (err == ERR_OK)
        err = copy(path, GAPS_LEARNED_FILE, state_dir, GAPS_LEARNED_FILE);
    if (err == ERR_OK)
        err = copy(path, GAPS_DISMISSED_FILE_IN_BACKUP, state_dir, GAPS_DISMISSED_FILE);
    return save(state_dir, GAPS_FILE, &gaps, err);
}
