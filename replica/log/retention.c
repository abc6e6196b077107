#include "replica/log/retention.h"

#include <assert.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "common/base/array.h"
#include "common/base/minmax.h"
#include "replica/block/mutant.h"
#include "replica/disk/listing.h"
#include "replica/log/wal.h"

enum {
    CHECK_INTERVAL_MS = 1000, /* interval between checks of the limits */
    /* Without erase-history, at most one segment per hour is removed for its age. Even a
     * wrong clock that lasts until it is confirmed then destroys little history. */
    EXPIRY_INTERVAL_MS = 3600 * 1000,
};

struct retained {
    uint64_t number, seconds, size;
};

struct retention {
    struct disk disk; /* must be first */
    struct disk_ops ops;
    struct disk *inner;
    struct retention_limits limits;
    struct retained *list; /* retained segments, oldest first */
    size_t count, capacity;
    uint64_t bytes; /* total size of the retained segments */
    uint64_t now_ms, checked_ms, expired_ms;
    uint64_t confirmed_ms; /* UINT64_MAX until it is set */
    /* the last request to create a file, saved for a retry if the disk is full */
    struct disk_make make;
    bool closing;
};

static struct retention *retention_of(struct disk *disk)
{
    return (struct retention *)disk;
}

/* ---- file names ---- */

void retention_name_format(uint64_t number, uint64_t seconds,
                           char name[DISK_NAME_MAX + 1])
{
    snprintf(name, DISK_NAME_MAX + 1, "%016" PRIu64 "-%010" PRIu64 ".old", number,
             seconds);
}

static void format_name(const struct retained *segment, char name[DISK_NAME_MAX + 1])
{
    retention_name_format(segment->number, segment->seconds, name);
}

bool retention_name_parse(const char *name, uint64_t *number, uint64_t *seconds)
{
    char expected[DISK_NAME_MAX + 1];
    struct retained segment;

    if (sscanf(name, "%16" SCNu64 "-%10" SCNu64, &segment.number, &segment.seconds) != 2)
        return false;
    format_name(&segment, expected);
    *number = segment.number;
    *seconds = segment.seconds;
    return strcmp(name, expected) == 0;
}

/* ---- retained segments ---- */

static bool add_segment(struct retention *r, const struct retained *segment)
{
    if (!ARRAY_RESERVE(r->list, r->count, r->capacity))
        return false;
    r->list[r->count++] = *segment;
    r->bytes += segment->size;
    return true;
}

/* Removes the oldest retained segment. If the file cannot be deleted, it is dropped from
 * the list anyway and ignored until the next start. */
static enum err remove_oldest(struct retention *r)
{
    struct retained oldest;
    char name[DISK_NAME_MAX + 1];
    enum err err;

    assert(r->count > 0);
    oldest = r->list[0];
    format_name(&oldest, name);
    r->count--;
    r->bytes -= oldest.size;
    assert(r->count > 0 || r->bytes == 0); /* `bytes` is the sum of the listed sizes. */
    memmove(r->list, r->list + 1, r->count * sizeof *r->list);
    err = r->inner->ops->remove(r->inner, name, false);
    return err == ERR_NOT_FOUND || err == ERR_EXISTS ? ERR_OK : err;
}

/* Removes retained segments until the disk has `bytes` free or no retained segment is
 * left. */
static enum err reclaim_space(struct retention *r, uint64_t bytes)
{
    enum err err = ERR_OK;

    while (err == ERR_OK && r->count > 0 && !MUTANT(keep_old) &&
           r->inner->ops->room(r->inner) < bytes)
        err = remove_oldest(r);
    return err;
}

/* ---- disk operations ---- */

static enum err retention_open_file(struct disk *disk, const char *name,
                                    struct disk_file **file)
{
    struct disk *inner = retention_of(disk)->inner;

    return inner->ops->open(inner, name, file);
}

static enum err retention_list(struct disk *disk,
                               void (*each)(void *arg, const char *name), void *arg)
{
    struct disk *inner = retention_of(disk)->inner;

    return inner->ops->list(inner, each, arg);
}

/* Returns the bytes that a segment counts towards the size limit. With `trim`, also frees the
 * disk space of the rest. */
static uint64_t size_of(const struct retention *r, const char *name, bool trim)
{
    struct disk_file *file;
    uint64_t size, used;

    if (r->inner->ops->open(r->inner, name, &file) != ERR_OK)
        return 0;
    if (file->ops->size(file, &size) != ERR_OK)
        size = 0;
    if (!r->limits.erase || MUTANT(count_padding) ||
        wal_segment_used(file, size, &used) != ERR_OK)
        used = size;
    if (trim && used < size && file->ops->deallocate != NULL &&
        wal_is_zero_from(file, used))
        file->ops->deallocate(file, used, size - used);
    file->ops->close(file);
    return used;
}

/* Returns the later of the wall clock and the confirmed time. A segment is dated with it, so
 * that a clock that has gone back cannot make the segment look old. */
static uint64_t latest_time(const struct retention *r)
{
    return r->confirmed_ms == UINT64_MAX || MUTANT(stamp_by_wall)
               ? r->now_ms
               : max_u64(r->now_ms, r->confirmed_ms);
}

static enum err retention_remove(struct disk *disk, const char *name, bool archive)
{
    struct retention *r = retention_of(disk);
    struct retained segment = {.seconds = latest_time(r) / 1000};
    char to[DISK_NAME_MAX + 1];
    enum err err;

    if (!archive || r->limits.max_bytes == 0 ||
        !wal_segment_number(name, &segment.number))
        return r->inner->ops->remove(r->inner, name, archive);
    segment.size = size_of(r, name, true);
    format_name(&segment, to);
    err = r->inner->ops->rename(r->inner, name, to);
    return err == ERR_OK && !add_segment(r, &segment) ? ERR_MEMORY : err;
}

static enum err retention_make(struct disk *disk, const struct disk_make *make)
{
    struct retention *r = retention_of(disk);
    enum err err = reclaim_space(r, make->size + make->spare);

    /* No file creation may start during shutdown, because nothing would wait for it to
     * finish. */
    assert(!r->closing);
    r->make = *make;
    return err == ERR_OK ? r->inner->ops->make(r->inner, make) : err;
}

/* A file system can have less space than it reports, for example under a quota. After
 * ERR_FULL, this removes retained segments and retries, until the file is created or none
 * are left. */
static enum err retention_made(struct disk *disk)
{
    struct retention *r = retention_of(disk);
    enum err err = r->inner->ops->made(r->inner);
    uint64_t wanted = r->make.size + r->make.spare, before = r->bytes;

    if (err != ERR_FULL || r->count == 0 || r->closing || MUTANT(keep_old))
        return err;
    assert(r->make.size > 0); /* retention_make() saved the request for this retry. */
    err = ERR_OK;
    while (err == ERR_OK && r->count > 0 && before - r->bytes < wanted)
        err = remove_oldest(r);
    if (err == ERR_OK)
        err = r->inner->ops->make(r->inner, &r->make);
    return err == ERR_OK ? ERR_AGAIN : err;
}

static void retention_discard(struct disk *disk, const char *name)
{
    struct disk *inner = retention_of(disk)->inner;

    inner->ops->discard(inner, name);
}

static uint64_t retention_free_space(struct disk *disk)
{
    const struct retention *r = retention_of(disk);
    uint64_t space = r->inner->ops->room(r->inner);

    return space < UINT64_MAX - r->bytes ? space + r->bytes : UINT64_MAX;
}

/* ---- setup and periodic checks ---- */

static enum err read_list(struct retention *r)
{
    struct disk_listing listing;
    enum err err = disk_listing_read(r->inner, &listing);

    for (size_t i = 0; i < listing.count && err == ERR_OK; i++) {
        struct retained segment;

        if (!retention_name_parse(listing.names[i], &segment.number, &segment.seconds))
            continue;
        segment.size = size_of(r, listing.names[i], false);
        if (!add_segment(r, &segment))
            err = ERR_MEMORY;
    }
    disk_listing_free(&listing);
    return err;
}

enum err retention_open(struct disk *disk, const struct retention_limits *limits,
                        uint64_t wall_ms, struct retention **retention)
{
    struct retention *r = calloc(1, sizeof *r);
    enum err err;

    if (r == NULL)
        return ERR_MEMORY;
    r->ops = *disk->ops;
    r->ops.open = retention_open_file;
    r->ops.list = retention_list;
    r->ops.remove = retention_remove;
    r->ops.make = retention_make;
    r->ops.made = retention_made;
    r->ops.discard = retention_discard;
    r->ops.room = retention_free_space;
    r->ops.rename = NULL;
    r->disk.ops = &r->ops;
    r->inner = disk;
    r->limits = *limits;
    r->now_ms = wall_ms;
    r->confirmed_ms = UINT64_MAX;
    err = limits->max_bytes > 0 || limits->min_free_bytes > 0 ? read_list(r) : ERR_OK;
    if (err != ERR_OK)
        retention_close(r);
    else
        *retention = r;
    return err;
}

struct disk *retention_disk(struct retention *r)
{
    return &r->disk;
}

void retention_set_limits(struct retention *r, const struct retention_limits *limits)
{
    r->limits = *limits;
    r->checked_ms = 0;
}

void retention_set_confirmed_time(struct retention *r, uint64_t confirmed_ms)
{
    r->confirmed_ms = confirmed_ms;
}

/* Returns true if wait_ms have elapsed since then_ms, if then_ms is 0 (never), or if the
 * clock has gone backwards. */
static bool has_elapsed(uint64_t then_ms, uint64_t wait_ms, uint64_t now_ms)
{
    return then_ms == 0 || now_ms < then_ms || now_ms - then_ms >= wait_ms;
}

/* Returns when the oldest segment was released. If a wrong clock dated it in the future, the
 * next plausible date is an upper bound. */
static uint64_t oldest_date_ms(const struct retention *r)
{
    size_t i = 0;

    while (r->limits.erase && !MUTANT(await_future_stamp) && i + 1 < r->count &&
           r->list[i].seconds > latest_time(r) / 1000)
        i++;
    return r->list[i].seconds * 1000;
}

/* Returns true if the oldest segment is past the age limit and may be removed now. A true
 * result starts the next EXPIRY_INTERVAL_MS. */
static bool expiry_due(struct retention *r)
{
    const uint64_t now_ms =
        MUTANT(drop_segments_by_wall) ? r->now_ms : min_u64(r->now_ms, r->confirmed_ms);
    uint64_t date_ms;

    assert(r->count > 0);
    date_ms = oldest_date_ms(r);
    if (now_ms < date_ms || now_ms - date_ms < r->limits.max_age_ms ||
        (!r->limits.erase && !has_elapsed(r->expired_ms, EXPIRY_INTERVAL_MS, r->now_ms)))
        return false;
    r->expired_ms = r->now_ms;
    return true;
}

enum err retention_enforce(struct retention *r, uint64_t wall_ms)
{
    r->now_ms = wall_ms;
    if (r->count == 0 || !has_elapsed(r->checked_ms, CHECK_INTERVAL_MS, wall_ms))
        return ERR_OK;
    r->checked_ms = wall_ms;
    if (r->bytes <= r->limits.max_bytes && !expiry_due(r) &&
        (r->inner->ops->room(r->inner) >= r->limits.min_free_bytes || MUTANT(keep_old)))
        return ERR_OK;
    r->checked_ms = 0; /* More may need removing, so check again on the next call. */
    return remove_oldest(r);
}

void retention_stop_retries(struct retention *r)
{
    r->closing = true;
}

void retention_close(struct retention *r)
{
    free(r->list);
    free(r);
}
