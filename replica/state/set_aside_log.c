#include "replica/state/set_aside_log.h"

#include <limits.h>
#include <stdio.h>
#include <string.h>

#include "common/base/minmax.h"
#include "replica/disk/dir_snapshot.h"
#include "replica/history/decoder.h"
#include "replica/log/wal.h"

/* Further names share one gap for each kind. */
enum { NAMES_MAX = 100 };

struct scan {
    const struct core *core;
    const struct gap *bounds;
    struct decoder decoder;
    struct gap gap[NAMES_MAX + EVENT_KINDS];
    size_t count;
    uint64_t newest_ms; /* of the blocks read; 0 before the first */
    uint64_t
        skipped_until_ms; /* when the first block was written, if the core lacks it */
};

static struct gap *find(struct scan *scan, const struct gap *like)
{
    for (size_t i = 0; i < scan->count; i++)
        if (strcmp(scan->gap[i].name, like->name) == 0 &&
            strcmp(scan->gap[i].kind, like->kind) == 0)
            return &scan->gap[i];
    return NULL;
}

static bool add_event(void *arg, const struct event *event)
{
    struct scan *scan = arg;
    const uint64_t ms = event->block->stamp_ms;
    struct gap own = gap_of_all(scan->bounds->cause, ms, ms + 1), *gap;

    if (ms < scan->bounds->since_ms || ms >= scan->bounds->until_ms)
        return true;
    snprintf(own.kind, sizeof own.kind, "%s", event_kind_names[event->kind]);
    if (name_valid(event->name.bytes, event->name.len))
        snprintf(own.name, sizeof own.name, "%.*s", event->name.len, event->name.bytes);
    if (scan->count >= NAMES_MAX && find(scan, &own) == NULL)
        snprintf(own.name, sizeof own.name, GAP_ANY);
    gap = find(scan, &own);
    if (gap == NULL) {
        scan->gap[scan->count++] = own;
        return true;
    }
    gap->since_ms = min_u64(gap->since_ms, ms);
    gap->until_ms = max_u64(gap->until_ms, ms + 1);
    return true;
}

static enum err read_frame(void *arg, const struct wal_frame *frame)
{
    struct scan *scan = arg;
    const bool is_first = scan->newest_ms == 0;
    struct block_head head;
    struct block block;
    enum err err;

    if (frame->len == 0 || frame->bytes[0] >= BLOCK_OTHER_RECORDS ||
        !block_peek_head(frame->bytes, frame->len, &head))
        return ERR_OK;
    scan->newest_ms = max_u64(scan->newest_ms, head.stamp_ms);
    if (core_last_held(scan->core, &head.position.stream) >= head.position.number)
        return ERR_OK;
    if (is_first)
        scan->skipped_until_ms = head.stamp_ms;
    err = block_decode(frame->bytes, frame->len, &crypto_real, &block);
    if (err == ERR_OK && !decoder_read(&scan->decoder, &block, NULL))
        err = scan->decoder.err;
    return err;
}

static enum err read_log(const char *dir, struct scan *scan, struct wal_end *end)
{
    char path[PATH_MAX + sizeof "/log"];
    struct disk *disk;
    enum err err;

    snprintf(path, sizeof path, "%s/log", dir);
    err = disk_snapshot_open(path, &disk);
    if (err != ERR_OK)
        return err;
    err = wal_scan(disk, NULL, read_frame, scan, end);
    decoder_clear(&scan->decoder);
    disk_snapshot_close(disk);
    return err;
}

enum err set_aside_log_find_gaps(const char *dir, const struct core *core,
                                 const struct gap *bounds, struct gap_list *gaps)
{
    struct scan scan = {
        .core = core, .bounds = bounds, .decoder = {.fn = add_event, .arg = &scan}};
    struct gap skipped = *bounds, unreadable = *bounds;
    const bool is_join = bounds->cause == GAP_JOIN;
    struct wal_end end = {0};
    const enum err read = read_log(dir, &scan, &end);
    enum err err = read == ERR_MEMORY ? read : ERR_OK;

    /* A log that does not begin like this node's is that of a fresh installation. */
    if (!is_join && scan.skipped_until_ms != 0 && end.first <= WAL_SEGMENT_HEADER)
        return err;
    skipped.until_ms = min_u64(bounds->until_ms, scan.skipped_until_ms);
    unreadable.since_ms = max_u64(bounds->since_ms, scan.newest_ms);
    if (err == ERR_OK && end.first > WAL_SEGMENT_HEADER)
        err = gap_list_add(gaps, &skipped);
    for (size_t i = 0; i < scan.count && err == ERR_OK; i++)
        err = gap_list_add(gaps, &scan.gap[i]);
    return err == ERR_OK && read != ERR_OK && is_join ? gap_list_add(gaps, &unreadable)
                                                      : err;
}
