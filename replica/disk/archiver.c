#include "replica/disk/archiver.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#include "common/base/log.h"
#include "replica/disk/archive.h"
#include "replica/disk/remove.h"

enum {
    LOOK_S = 2,           /* a single look at the archive may take so long */
    LOOK_AGAIN_MS = 5000, /* between two looks at an archive that is away */
    /* An archive that has taken no piece of a file for so long is in trouble. The sync of a large file takes seconds. */
    HANGS_MS = 10000,
};

/* ---- one file at a time ---- */

/* Returns a descriptor, or -1 with errno. */
static int open_archive(const char *path)
{
    int error, fd = open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);

    if (fd < 0 || faccessat(fd, ".", W_OK | X_OK, 0) == 0)
        return fd;
    error = errno;
    close(fd);
    errno = error;
    return -1;
}

/* All that touches the archive is in here, for each of it may wait for ever. The folder is opened anew each time: a descriptor would
 * keep the mount from being taken away, and miss the one that comes back. */
static void *archive_thread(void *arg)
{
    struct archiver *a = arg;
    int archive = open_archive(a->folder);

    a->away = archive < 0;
    a->result = a->away ? ERR_REFUSED : ERR_OK;
    if (!a->away && a->name[0] != '\0')
        a->result = disk_archive_put(a->log, archive, a->name, &a->watch);
    a->error = errno;
    if (archive >= 0)
        close(archive);
    atomic_store(&a->done, true);
    if (!atomic_load(&a->watch.stop))
        a->notify(a->arg);
    return NULL;
}

bool archiver_begin(struct archiver *a, const char *name)
{
    snprintf(a->name, sizeof a->name, "%s", name);
    atomic_store(&a->watch.stop, false);
    atomic_store(&a->done, false);
    errno = pthread_create(&a->thread, NULL, archive_thread, a);
    a->busy = errno == 0;
    if (!a->busy)
        err_errno("start a thread for the archive", a->folder);
    return a->busy;
}

bool archiver_has_ended(const struct archiver *a)
{
    return a->busy && atomic_load(&a->done);
}

enum err archiver_end(struct archiver *a)
{
    pthread_join(a->thread, NULL);
    a->busy = false;
    if (a->result == ERR_OK && a->name[0] != '\0')
        return disk_remove(a->log, a->name, "the log's folder");
    errno = a->error;
    return a->result;
}

bool archiver_close(struct archiver *a)
{
    struct timespec until;

    if (!a->busy)
        return true;
    atomic_store(&a->watch.stop, true);
    clock_gettime(CLOCK_REALTIME, &until);
    until.tv_sec++;
    a->busy = pthread_timedjoin_np(a->thread, NULL, &until) != 0;
    return !a->busy;
}

static void notify_nobody(void *arg)
{
    (void)arg;
}

int archiver_look(const char *path)
{
    static char folder[PATH_MAX];
    static struct archiver archiver = {.folder = folder, .notify = notify_nobody};
    struct timespec until;

    snprintf(folder, sizeof folder, "%s", path);
    if (!archiver_begin(&archiver, ""))
        return errno;
    clock_gettime(CLOCK_REALTIME, &until);
    until.tv_sec += LOOK_S;
    if (pthread_timedjoin_np(archiver.thread, NULL, &until) != 0)
        return ETIMEDOUT;
    return archiver.away ? archiver.error : 0;
}

/* ---- a log that has an archive ---- */

struct archived_disk {
    struct disk disk; /* first */
    struct disk_ops ops;
    struct disk *inner;
    struct archiver archiver;
    uint64_t look_ms; /* of the next look at the folder; 0: at once */
    bool away;        /* the last time it could not be used */
    int trouble;      /* errno of why it takes no files; 0: it does */
    bool refused;     /* a file stayed in the log */
    /* Since when the thread has got no further, and how far it was then. */
    uint64_t still_ms;
    unsigned pieces;
};

/* The last one that was opened; NULL: it is closed. */
static const struct archived_disk *in_use;

static struct archived_disk *archived(struct disk *disk)
{
    return (struct archived_disk *)disk;
}

static void note(struct archived_disk *a, int error)
{
    if (error == a->trouble)
        return;
    a->trouble = error;
    if (error != 0)
        log_error(
            "archive = %s in [log] of tally.conf: %s: old files of the log stay in the "
            "state directory until this folder takes them",
            a->archiver.folder, strerror(error));
    else
        log_info("archive = %s takes old files of the log again", a->archiver.folder);
}

static bool begin(struct archived_disk *a, const char *name)
{
    a->still_ms = 0;
    return archiver_begin(&a->archiver, name);
}

/* What the thread did has ended: a look at the folder, or a file. That the folder is there is no proof that it takes files. */
static enum err end(struct archived_disk *a)
{
    bool look = a->archiver.name[0] == '\0', was_away = a->away;
    enum err err = archiver_end(&a->archiver);

    a->away = a->archiver.away;
    if (err == ERR_REFUSED)
        note(a, errno);
    else if (!look || was_away || a->trouble == ETIMEDOUT)
        note(a, 0);
    return err;
}

static enum err take_old(struct archived_disk *a, const char *name)
{
    struct archiver *archiver = &a->archiver;
    bool same = strcmp(archiver->name, name) == 0;
    enum err err;

    if (archiver->busy && !archiver_has_ended(archiver))
        return ERR_AGAIN;
    if (archiver->busy) {
        err = end(a);
        if (same || a->away)
            return err;
    }
    return begin(a, name) ? ERR_AGAIN : ERR_REFUSED;
}

/* ---- the disk ---- */

static enum err archived_open(struct disk *disk, const char *name,
                              struct disk_file **file)
{
    struct disk *inner = archived(disk)->inner;

    return inner->ops->open(inner, name, file);
}

static enum err archived_list(struct disk *disk,
                              void (*each)(void *arg, const char *name), void *arg)
{
    struct disk *inner = archived(disk)->inner;

    return inner->ops->list(inner, each, arg);
}

static enum err archived_make(struct disk *disk, const struct disk_make *make)
{
    struct disk *inner = archived(disk)->inner;

    return inner->ops->make(inner, make);
}

static uint64_t archived_room(struct disk *disk)
{
    struct disk *inner = archived(disk)->inner;

    return inner->ops->room(inner);
}

static enum err archived_made(struct disk *disk)
{
    struct disk *inner = archived(disk)->inner;

    return inner->ops->made(inner);
}

static enum err archived_remove(struct disk *disk, const char *name, bool archive)
{
    struct archived_disk *a = archived(disk);
    enum err err;

    if (!archive)
        return a->inner->ops->remove(a->inner, name, false);
    err = take_old(a, name);
    a->refused = err == ERR_REFUSED;
    return err;
}

enum err archived_disk_open(struct disk *disk, const char *log, const char *folder,
                            void (*notify)(void *arg), void *arg,
                            struct archived_disk **archived)
{
    struct archived_disk *a = calloc(1, sizeof *a);

    if (a == NULL)
        return ERR_MEMORY;
    a->ops = *disk->ops;
    a->ops.open = archived_open;
    a->ops.list = archived_list;
    a->ops.make = archived_make;
    a->ops.made = archived_made;
    a->ops.room = archived_room;
    a->ops.remove = archived_remove;
    a->disk.ops = &a->ops;
    a->inner = disk;
    a->archiver = (struct archiver){.log = open(log, O_RDONLY | O_DIRECTORY | O_CLOEXEC),
                                    .folder = folder,
                                    .notify = notify,
                                    .arg = arg};
    if (a->archiver.log < 0) {
        free(a);
        return err_errno("open", log);
    }
    in_use = *archived = a;
    return ERR_OK;
}

struct disk *archived_disk(struct archived_disk *a)
{
    return &a->disk;
}

/* Notice a thread that gets no further. Returns when to look again. */
static uint64_t see_progress(struct archived_disk *a, uint64_t now_ms)
{
    unsigned pieces = atomic_load(&a->archiver.watch.pieces);

    if (!a->archiver.busy || archiver_has_ended(&a->archiver) || a->trouble == ETIMEDOUT)
        return UINT64_MAX;
    if (a->still_ms == 0 || pieces != a->pieces)
        a->still_ms = now_ms;
    a->pieces = pieces;
    if (now_ms - a->still_ms < HANGS_MS)
        return a->still_ms + HANGS_MS;
    note(a, ETIMEDOUT);
    return UINT64_MAX;
}

bool archived_disk_turn(struct archived_disk *a, uint64_t now_ms, uint64_t *next_ms)
{
    bool was_away = a->away;

    /* A file is for remove() to end. */
    if (archiver_has_ended(&a->archiver) && a->archiver.name[0] == '\0')
        end(a);
    if (!a->archiver.busy && now_ms >= a->look_ms && (a->away || a->look_ms == 0)) {
        a->look_ms = now_ms + LOOK_AGAIN_MS;
        begin(a, "");
    }
    *next_ms = see_progress(a, now_ms);
    if (a->away && !a->archiver.busy && a->look_ms < *next_ms)
        *next_ms = a->look_ms;
    return was_away && !a->away && a->refused;
}

bool archived_disk_look(const char **folder, int *trouble)
{
    if (in_use == NULL)
        return false;
    *folder = in_use->archiver.folder;
    *trouble = in_use->trouble;
    return true;
}

void archived_disk_close(struct archived_disk *a)
{
    in_use = NULL;
    if (!archiver_close(&a->archiver))
        return;
    close(a->archiver.log);
    free(a);
}
