#include "replica/log/retention.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "replica/block/mutant.h"
#include "replica/log/wal.h"

enum {
    LOOK_MS = 1000, /* between two looks at the limits */
    /* One file an hour goes because of its age: so a clock that is wrong for a while costs few of them. */
    AGED_MS = 3600 * 1000,
};

struct old {
    uint64_t number, seconds, size;
};

struct retention {
    struct disk disk; /* first */
    struct disk_ops ops;
    struct disk *inner;
    struct retention_limits limits;
    struct old *list; /* the oldest first */
    size_t count, room;
    uint64_t bytes; /* of all */
    uint64_t now_ms, looked_ms, aged_ms;
    struct disk_make make; /* the last one */
    bool ends;
};

static struct retention *retention_of(struct disk *disk)
{
    return (struct retention *)disk;
}

/* ---- names ---- */

void retention_name_format(uint64_t number, uint64_t seconds,
                           char name[DISK_NAME_MAX + 1])
{
    snprintf(name, DISK_NAME_MAX + 1, "%016" PRIu64 "-%010" PRIu64 ".old", number,
             seconds);
}

static void format_name(const struct old *old, char name[DISK_NAME_MAX + 1])
{
    retention_name_format(old->number, old->seconds, name);
}

bool retention_name_read(const char *name, uint64_t *number, uint64_t *seconds)
{
    char expected[DISK_NAME_MAX + 1];
    struct old old;

    if (sscanf(name, "%16" SCNu64 "-%10" SCNu64, &old.number, &old.seconds) != 2)
        return false;
    format_name(&old, expected);
    *number = old.number;
    *seconds = old.seconds;
    return strcmp(name, expected) == 0;
}

/* ---- the list ---- */

static bool add(struct retention *k, const struct old *old)
{
    if (k->count == k->room) {
        size_t room = k->room == 0 ? 64 : 2 * k->room;
        struct old *list = reallocarray(k->list, room, sizeof *list);

        if (list == NULL)
            return false;
        k->list = list;
        k->room = room;
    }
    k->list[k->count++] = *old;
    k->bytes += old->size;
    return true;
}

/* What cannot be removed is left alone until the next start. */
static enum err remove_oldest(struct retention *k)
{
    struct old oldest = k->list[0];
    char name[DISK_NAME_MAX + 1];
    enum err err;

    format_name(&oldest, name);
    k->count--;
    k->bytes -= oldest.size;
    memmove(k->list, k->list + 1, k->count * sizeof *k->list);
    err = k->inner->ops->remove(k->inner, name, false);
    return err == ERR_NOT_FOUND || err == ERR_EXISTS ? ERR_OK : err;
}

/* Remove old files until so many bytes are free, or until there is none left. */
static enum err make_room(struct retention *k, uint64_t bytes)
{
    enum err err = ERR_OK;

    while (err == ERR_OK && k->count > 0 && !MUTANT(keep_old) &&
           k->inner->ops->room(k->inner) < bytes)
        err = remove_oldest(k);
    return err;
}

/* ---- the disk ---- */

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

static uint64_t size_of(struct disk *disk, const char *name)
{
    struct disk_file *file;
    uint64_t size;

    if (disk->ops->open(disk, name, &file) != ERR_OK)
        return 0;
    if (disk->ops->size(file, &size) != ERR_OK)
        size = 0;
    disk->ops->close(file);
    return size;
}

static enum err retention_remove(struct disk *disk, const char *name, bool archive)
{
    struct retention *k = retention_of(disk);
    struct old old = {.seconds = k->now_ms / 1000};
    char to[DISK_NAME_MAX + 1];
    enum err err;

    if (!archive || k->limits.bytes == 0 || !wal_segment_number(name, &old.number))
        return k->inner->ops->remove(k->inner, name, archive);
    old.size = size_of(k->inner, name);
    format_name(&old, to);
    err = k->inner->ops->rename(k->inner, name, to);
    return err == ERR_OK && !add(k, &old) ? ERR_MEMORY : err;
}

static enum err retention_make(struct disk *disk, const struct disk_make *make)
{
    struct retention *k = retention_of(disk);
    enum err err = make_room(k, make->size + make->spare);

    k->make = *make;
    k->make.complete = NULL; /* That is done once, whatever becomes of the file. */
    return err == ERR_OK ? k->inner->ops->make(k->inner, make) : err;
}

/* A file system may have less room than it says, as with quotas. So old files go until the make succeeds. */
static enum err retention_made(struct disk *disk)
{
    struct retention *k = retention_of(disk);
    enum err err = k->inner->ops->made(k->inner);
    uint64_t wanted = k->make.size + k->make.spare, before = k->bytes;

    if (err != ERR_FULL || k->count == 0 || k->ends || MUTANT(keep_old))
        return err;
    err = ERR_OK;
    while (err == ERR_OK && k->count > 0 && before - k->bytes < wanted)
        err = remove_oldest(k);
    if (err == ERR_OK)
        err = k->inner->ops->make(k->inner, &k->make);
    return err == ERR_OK ? ERR_AGAIN : err;
}

static uint64_t retention_room(struct disk *disk)
{
    const struct retention *k = retention_of(disk);
    uint64_t room = k->inner->ops->room(k->inner);

    return room < UINT64_MAX - k->bytes ? room + k->bytes : UINT64_MAX;
}

/* ---- all of it ---- */

struct listing {
    struct retention *retention;
    bool no_memory;
};

static void list_one(void *arg, const char *name)
{
    struct listing *l = arg;
    struct old old = {.size = 0};

    if (retention_name_read(name, &old.number, &old.seconds) && !add(l->retention, &old))
        l->no_memory = true;
}

static int compare(const void *a, const void *b)
{
    const struct old *x = a, *y = b;

    return (x->number > y->number) - (x->number < y->number);
}

static enum err read_list(struct retention *k)
{
    struct listing l = {.retention = k};
    char name[DISK_NAME_MAX + 1];
    enum err err = k->inner->ops->list(k->inner, list_one, &l);

    if (err == ERR_OK && l.no_memory)
        err = ERR_MEMORY;
    if (err != ERR_OK || k->count == 0)
        return err;
    qsort(k->list, k->count, sizeof *k->list, compare);
    for (size_t i = 0; i < k->count; i++) {
        format_name(&k->list[i], name);
        k->list[i].size = size_of(k->inner, name);
        k->bytes += k->list[i].size;
    }
    return ERR_OK;
}

enum err retention_open(struct disk *disk, const struct retention_limits *limits,
                        uint64_t wall_ms, struct retention **retention)
{
    struct retention *k = calloc(1, sizeof *k);
    enum err err;

    if (k == NULL)
        return ERR_MEMORY;
    k->ops = *disk->ops;
    k->ops.open = retention_open_file;
    k->ops.list = retention_list;
    k->ops.remove = retention_remove;
    k->ops.make = retention_make;
    k->ops.made = retention_made;
    k->ops.room = retention_room;
    k->ops.rename = NULL;
    k->disk.ops = &k->ops;
    k->inner = disk;
    k->limits = *limits;
    k->now_ms = wall_ms;
    err = limits->bytes > 0 || limits->free > 0 ? read_list(k) : ERR_OK;
    if (err != ERR_OK)
        retention_close(k);
    else
        *retention = k;
    return err;
}

struct disk *retention_disk(struct retention *k)
{
    return &k->disk;
}

void retention_set_limits(struct retention *k, const struct retention_limits *limits)
{
    k->limits = *limits;
    k->looked_ms = 0;
}

/* A clock may be put back. */
static bool is_past(uint64_t then_ms, uint64_t wait_ms, uint64_t now_ms)
{
    return then_ms == 0 || now_ms < then_ms || now_ms - then_ms >= wait_ms;
}

static bool is_aged(struct retention *k)
{
    if (k->now_ms / 1000 < k->list[0].seconds ||
        k->now_ms - k->list[0].seconds * 1000 < k->limits.ms ||
        !is_past(k->aged_ms, AGED_MS, k->now_ms))
        return false;
    k->aged_ms = k->now_ms;
    return true;
}

enum err retention_turn(struct retention *k, uint64_t wall_ms)
{
    k->now_ms = wall_ms;
    if (k->count == 0 || !is_past(k->looked_ms, LOOK_MS, wall_ms))
        return ERR_OK;
    k->looked_ms = wall_ms;
    if (k->bytes <= k->limits.bytes && !is_aged(k) &&
        (k->inner->ops->room(k->inner) >= k->limits.free || MUTANT(keep_old)))
        return ERR_OK;
    k->looked_ms = 0; /* There may be more to remove. */
    return remove_oldest(k);
}

void retention_end(struct retention *k)
{
    k->ends = true;
}

void retention_close(struct retention *k)
{
    free(k->list);
    free(k);
}
