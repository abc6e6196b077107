#include "replica/log/with_archive.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "common/base/log.h"
#include "replica/disk/archive.h"
#include "replica/disk/snapshot.h"
#include "replica/disk/timeout.h"
#include "replica/log/retention.h"
#include "replica/log/wal.h"

/* A folder of the archive, or the log's own with what was set aside there. */
struct folder {
    char path[PATH_MAX];
    struct disk *disk; /* NULL: it was not opened yet, or cannot be */
    bool tried;        /* to open it */
    bool own;          /* it is this log's alone */
    bool aside;        /* it is the log's own folder: its disk is the log's */
};

struct past {
    struct disk disk; /* first */
    struct disk *log;
    char *log_path;
    unsigned seconds; /* the archive may take so long for each thing */
    struct folder *folders;
    size_t count, size;
    /* Numbers of the archived segments: [first, log_first). folder_of[i] is that of segment log_first - 1 - i. */
    uint64_t first, log_first;
    size_t *folder_of, room;
    /* What was set aside. */
    struct aside {
        uint64_t number, seconds;
    } * aside;
    size_t aside_count, aside_size;
    bool no_memory;
    char damaged[PATH_MAX + DISK_NAME_MAX + 2];
};

static struct past *past_of(const struct disk *disk)
{
    return (struct past *)disk;
}

static void segment_name(uint64_t number, char name[DISK_NAME_MAX + 1])
{
    snprintf(name, DISK_NAME_MAX + 1, "%016" PRIu64 ".log", number);
}

/* The name of a segment's file in this folder. False: it was not set aside. */
static bool name_in(const struct past *p, const struct folder *folder, uint64_t number,
                    char name[DISK_NAME_MAX + 1])
{
    segment_name(number, name);
    if (!folder->aside)
        return true;
    for (size_t i = 0; i < p->aside_count; i++)
        if (p->aside[i].number == number) {
            retention_name_format(number, p->aside[i].seconds, name);
            return true;
        }
    return false;
}

/* ---- the operations ---- */

/* The folder with this segment, and the file's name there. NULL: it was not added. */
static const struct folder *folder_with(const struct past *p, const char *name,
                                        char file[DISK_NAME_MAX + 1])
{
    const struct folder *folder;
    uint64_t number;

    snprintf(file, DISK_NAME_MAX + 1, "%s", name);
    if (!wal_segment_number(name, &number) || number < p->first || number >= p->log_first)
        return NULL;
    folder = &p->folders[p->folder_of[p->log_first - 1 - number]];
    name_in(p, folder, number, file);
    return folder;
}

/* A file of either disk. */
struct past_file {
    struct disk *disk;
    struct disk_file *file;
};

static struct past_file *file_of(struct disk_file *file)
{
    return (struct past_file *)file;
}

static enum err past_open(struct disk *disk, const char *name, struct disk_file **file)
{
    const struct past *p = past_of(disk);
    char own[DISK_NAME_MAX + 1];
    const struct folder *folder = folder_with(p, name, own);
    struct past_file *f = malloc(sizeof *f);
    enum err err;

    if (f == NULL)
        return ERR_MEMORY;
    f->disk = folder != NULL ? folder->disk : p->log;
    err = f->disk->ops->open(f->disk, own, &f->file);
    if (err == ERR_OK)
        *file = (struct disk_file *)f;
    else
        free(f);
    return err;
}

static void past_close(struct disk_file *file)
{
    struct past_file *f = file_of(file);

    f->disk->ops->close(f->file);
    free(f);
}

static enum err past_size(struct disk_file *file, uint64_t *size)
{
    return file_of(file)->disk->ops->size(file_of(file)->file, size);
}

static enum err past_read(struct disk_file *file, uint64_t offset, void *to, size_t len,
                          size_t *got)
{
    return file_of(file)->disk->ops->read(file_of(file)->file, offset, to, len, got);
}

static enum err past_list(struct disk *disk, void (*each)(void *arg, const char *name),
                          void *arg)
{
    const struct past *p = past_of(disk);
    char name[DISK_NAME_MAX + 1];

    for (uint64_t number = p->first; number < p->log_first; number++) {
        segment_name(number, name);
        each(arg, name);
    }
    return p->log->ops->list(p->log, each, arg);
}

static const struct disk_ops past_ops = {
    .open = past_open,
    .close = past_close,
    .size = past_size,
    .read = past_read,
    .list = past_list,
};

/* ---- the archive's folders ---- */

static struct folder *add_folder(struct past *p, const char *archive, const char *name,
                                 bool own)
{
    struct folder *folder;

    if (p->count == p->size) {
        size_t size = p->size == 0 ? 4 : 2 * p->size;
        struct folder *folders = reallocarray(p->folders, size, sizeof *folders);

        if (folders == NULL) {
            p->no_memory = true;
            return NULL;
        }
        p->folders = folders;
        p->size = size;
    }
    folder = &p->folders[p->count++];
    *folder = (struct folder){.own = own};
    snprintf(folder->path, sizeof folder->path, "%s%s%s", archive,
             name[0] != '\0' ? "/" : "", name);
    return folder;
}

struct listing {
    struct past *past;
    const char *archive;
    char own[DISK_ARCHIVE_OWN + 1];
};

static void add_other(void *arg, const char *name)
{
    struct listing *l = arg;

    if (disk_archive_is_own(name) && strcmp(name, l->own) != 0)
        add_folder(l->past, l->archive, name, false);
}

/* This log's own folder goes first, then the archive itself. The others are for a log whose link was lost, as in a restored node. */
static int find_folders(struct past *p, const char *archive)
{
    struct listing l = {.past = p, .archive = archive};
    int log = open(p->log_path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    struct folder *top;
    struct disk *disk;
    int error;

    if (log >= 0 && disk_archive_own(log, l.own))
        add_folder(p, archive, l.own, true);
    else
        l.own[0] = '\0';
    if (log >= 0)
        close(log);
    top = add_folder(p, archive, "", false);
    if (top == NULL)
        return ENOMEM;
    top->tried = true;
    error = disk_timeout_open(archive, p->seconds, &disk);
    if (error != 0)
        return error;
    top->disk = disk;
    if (disk->ops->list(disk, add_other, &l) != ERR_OK)
        error = disk_timeout_hangs(disk) ? ETIMEDOUT : EIO;
    return p->no_memory ? ENOMEM : error;
}

static struct disk *folder_disk(const struct past *p, struct folder *f)
{
    if (!f->tried && disk_timeout_open(f->path, p->seconds, &f->disk) != 0)
        f->disk = NULL;
    f->tried = true;
    return f->disk;
}

/* ---- the segment before ---- */

/* The oldest segment so far. */
struct oldest {
    struct wal_segment segment;
    uint64_t previous; /* check of the frame before its first one */
};

static enum err read_at(struct disk *disk, struct disk_file *file, uint64_t offset,
                        uint8_t *to, size_t len)
{
    size_t got;
    enum err err = disk->ops->read(file, offset, to, len, &got);

    return err == ERR_OK && got < len ? ERR_CORRUPT : err;
}

/* ERR_AGAIN: no frame begins it. */
static enum err read_begin(struct disk *disk, struct disk_file *file, uint64_t number,
                           struct oldest *segment)
{
    uint8_t bytes[WAL_SEGMENT_BEGIN];
    uint64_t size;
    enum err err = disk->ops->size(file, &size);

    if (err == ERR_OK)
        err = read_at(disk, file, 0, bytes, sizeof bytes);
    if (err == ERR_OK)
        err = wal_segment_parse(bytes, number, &segment->segment);
    if (err == ERR_OK && segment->segment.size != size)
        err = ERR_CORRUPT;
    if (err == ERR_OK && !wal_segment_follows(bytes, &segment->previous))
        err = ERR_AGAIN;
    return err;
}

/* ERR_NOT_FOUND: its last frame is not the one before `next`. Mostly a few kilobytes at its end are enough to see it. */
static enum err check_end(struct disk *disk, struct disk_file *file,
                          const struct wal_segment *segment, const struct oldest *next)
{
    static const size_t sizes[] = {4096, WAL_SEGMENT_END};
    uint8_t *bytes = malloc(WAL_SEGMENT_END);
    enum err err = bytes == NULL ? ERR_MEMORY : ERR_NOT_FOUND;
    uint64_t check = 0;

    for (size_t i = 0; i < sizeof sizes / sizeof sizes[0] && err == ERR_NOT_FOUND; i++) {
        uint64_t offset = segment->size - sizes[i];

        err = read_at(disk, file, offset, bytes, sizes[i]);
        if (err == ERR_OK)
            err = wal_segment_end(bytes, sizes[i], segment->base + offset, &check);
    }
    free(bytes);
    if (err == ERR_NOT_FOUND)
        return ERR_CORRUPT; /* A full segment has a last frame. */
    return err == ERR_OK && check != next->previous ? ERR_NOT_FOUND : err;
}

static enum err check_file(struct disk *disk, struct disk_file *file,
                           const struct oldest *next, struct oldest *found)
{
    enum err err = read_begin(disk, file, next->segment.number - 1, found);

    if (err == ERR_OK && found->segment.base + found->segment.size != next->segment.base)
        err = ERR_NOT_FOUND;
    return err == ERR_OK ? check_end(disk, file, &found->segment, next) : err;
}

/* ERR_NOT_FOUND: the folder has no segment that goes before `next`. */
static enum err look_in(struct past *p, struct folder *folder, const struct oldest *next,
                        struct oldest *found)
{
    struct disk *disk = folder_disk(p, folder);
    char name[DISK_NAME_MAX + 1];
    struct disk_file *file;
    enum err err;

    if (disk == NULL)
        return ERR_NOT_FOUND;
    if (!name_in(p, folder, next->segment.number - 1, name))
        return ERR_NOT_FOUND;
    err = disk->ops->open(disk, name, &file);
    if (err != ERR_OK)
        return err;
    err = check_file(disk, file, next, found);
    disk->ops->close(file);
    /* In the other folders it may be another log's. */
    if (err == ERR_CORRUPT || (err == ERR_NOT_FOUND && folder->own))
        snprintf(p->damaged, sizeof p->damaged, "%s/%s", folder->path, name);
    return err;
}

static bool keep(struct past *p, size_t folder)
{
    size_t count = (size_t)(p->log_first - p->first);

    if (count == p->room) {
        size_t room = p->room == 0 ? 64 : 2 * p->room;
        size_t *all = reallocarray(p->folder_of, room, sizeof *all);

        if (all == NULL)
            return false;
        p->folder_of = all;
        p->room = room;
    }
    p->folder_of[count] = folder;
    p->first--;
    return true;
}

/* Add the segment before `oldest`, which is mostly in the same folder as that one. Returns false if there is none. */
static bool add_before(struct past *p, struct oldest *oldest, size_t *folder)
{
    struct oldest found;
    size_t i = *folder;

    if (oldest->segment.number <= 1 || oldest->segment.base == 0)
        return false;
    for (size_t tried = 0; tried < p->count; tried++, i = (i + 1) % p->count) {
        enum err err = look_in(p, &p->folders[i], oldest, &found);

        if (err != ERR_OK)
            continue;
        p->damaged[0] = '\0'; /* That one was another log's. */
        *oldest = found;
        *folder = i;
        return keep(p, i);
    }
    return false;
}

/* ---- all of it ---- */

static void see_number(void *arg, const char *name)
{
    uint64_t number, *first = arg;

    if (wal_segment_number(name, &number) && number < *first)
        *first = number;
}

static void see_aside(void *arg, const char *name)
{
    struct past *p = arg;
    struct aside aside;

    if (!retention_name_read(name, &aside.number, &aside.seconds))
        return;
    if (p->aside_count == p->aside_size) {
        size_t size = p->aside_size == 0 ? 64 : 2 * p->aside_size;
        struct aside *all = reallocarray(p->aside, size, sizeof *all);

        p->no_memory = p->no_memory || all == NULL;
        if (all == NULL)
            return;
        p->aside = all;
        p->aside_size = size;
    }
    p->aside[p->aside_count++] = aside;
}

/* What was set aside goes first: it needs no archive. */
static int find_aside(struct past *p)
{
    struct folder *folder = add_folder(p, p->log_path, "", true);

    if (folder != NULL) {
        folder->aside = folder->tried = true;
        folder->disk = p->log;
    }
    return p->log->ops->list(p->log, see_aside, p) != ERR_OK ? EIO
           : p->no_memory                                    ? ENOMEM
                                                             : 0;
}

/* Where the log's own folder begins. False: no frame stands there. */
static bool log_begin(struct past *p, struct oldest *oldest)
{
    uint64_t first = UINT64_MAX;
    char name[DISK_NAME_MAX + 1];
    struct disk_file *file;
    enum err err = p->log->ops->list(p->log, see_number, &first);

    if (err != ERR_OK || first == UINT64_MAX)
        return false;
    segment_name(first, name);
    if (p->log->ops->open(p->log, name, &file) != ERR_OK)
        return false;
    err = read_begin(p->log, file, first, oldest);
    p->log->ops->close(file);
    p->first = p->log_first = first;
    return err == ERR_OK;
}

static bool one_hangs(const struct past *p)
{
    for (size_t i = 0; i < p->count; i++)
        if (!p->folders[i].aside && p->folders[i].disk != NULL &&
            disk_timeout_hangs(p->folders[i].disk))
            return true;
    return false;
}

int disk_past_add(struct disk *disk, const char *archive, unsigned seconds)
{
    struct past *p = past_of(disk);
    struct oldest oldest;
    size_t folder = 0;
    int error;

    if (!log_begin(p, &oldest))
        return 0;
    p->seconds = seconds;
    error = find_aside(p);
    while (error == 0 && add_before(p, &oldest, &folder))
        ;
    if (error == 0 && archive != NULL)
        error = find_folders(p, archive);
    while (error == 0 && archive != NULL && add_before(p, &oldest, &folder))
        ;
    return error == 0 && one_hangs(p) ? ETIMEDOUT : error;
}

const char *disk_past_damaged(const struct disk *disk)
{
    const struct past *p = past_of(disk);

    return p->damaged[0] != '\0' ? p->damaged : NULL;
}

const char *disk_past_find(const struct disk *disk, const char *name,
                           char file[DISK_NAME_MAX + 1])
{
    const struct folder *folder = folder_with(past_of(disk), name, file);

    return folder != NULL ? folder->path : NULL;
}

enum err disk_past_open(const char *log, struct disk **disk)
{
    struct past *p = calloc(1, sizeof *p);
    enum err err = p != NULL ? ERR_OK : ERR_MEMORY;

    if (err == ERR_OK && (p->log_path = strdup(log)) == NULL)
        err = ERR_MEMORY;
    if (err == ERR_OK)
        err = disk_view_open(log, &p->log);
    if (err != ERR_OK) {
        if (p != NULL)
            free(p->log_path);
        free(p);
        return err;
    }
    p->disk.ops = &past_ops;
    *disk = &p->disk;
    return ERR_OK;
}

void disk_past_close(struct disk *disk)
{
    struct past *p = past_of(disk);

    for (size_t i = 0; i < p->count; i++)
        if (!p->folders[i].aside && p->folders[i].disk != NULL)
            disk_timeout_close(p->folders[i].disk);
    disk_view_close(p->log);
    free(p->folder_of);
    free(p->aside);
    free(p->folders);
    free(p->log_path);
    free(p);
}
