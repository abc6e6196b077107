/* replica/disk/archiver.h: takes old files out of the log's folder and into the archive, a file at a time.
 *
 * The archive may be missing, full, or on a mount that is away or hangs. None of that keeps a node from counting or from ending: only
 * a thread touches the archive, and nobody waits for that thread. */
#ifndef REPLICA_DISK_ARCHIVER_H
#define REPLICA_DISK_ARCHIVER_H
#include <pthread.h>
#include <stdatomic.h>
#include <stdbool.h>
#include <stdint.h>

#include "common/base/err.h"
#include "replica/disk/copy.h"
#include "replica/disk/disk.h"

struct archiver {
    int log;            /* descriptor of the log's folder: the caller's */
    const char *folder; /* path of the archive: the caller's */
    /* Called from the thread when it has ended. */
    void (*notify)(void *arg);
    void *arg;

    /* The rest belongs to archiver.c: zero at first. */
    bool busy;
    char name
        [DISK_NAME_MAX +
         1]; /* of the file; "": the thread only looks whether the archive can be used */
    pthread_t thread;
    struct disk_copy_watch watch;
    atomic_bool done;
    /* Of the thread, once `done` is true. */
    enum err result;
    int error; /* errno with it */
    bool away; /* the archive cannot be opened, or not be written to */
};

/* Begin to put a file into the archive, or with "" to look at the folder, while nothing else is under way. Returns false if there can
 * be no thread: logged. */
bool archiver_begin(struct archiver *a, const char *name);
/* True if archiver_end() is to be called. */
bool archiver_has_ended(const struct archiver *a);
/* How it ended. What the archive has is then removed from the log's folder.
 * Errors: ERR_REFUSED  the archive does not take it: errno says why
 *         ERR_EXISTS   the archive has it, and it cannot be removed from the log's folder
 *         others       as disk_archive_put() */
enum err archiver_end(struct archiver *a);
/* Gives up what is under way. Returns false if the thread does not end within a second: then it still needs *a and what that points
 * to, and ends with the process. */
bool archiver_close(struct archiver *a);
/* Returns 0 if the archive at this path can be used, or errno; ETIMEDOUT if it has not answered for 2 s. One process calls this
 * once: a thread that waits for the archive ends with the process. */
int archiver_look(const char *path);

/* ---- a log that has an archive ---- */

/* A disk whose old files go into the archive. As long as the folder cannot be used, they stay in the log. */
struct archived_disk;

/* disk: the log's, without an archive. log: the path of its folder. folder: the path of the archive. All of them must outlive
 * *archived. notify(arg) is called from another thread: archived_disk_turn() and remove() of the disk then have news.
 * Errors: ERR_IO      the log's folder cannot be opened: logged
 *         ERR_MEMORY */
enum err archived_disk_open(struct disk *disk, const char *log, const char *folder,
                            void (*notify)(void *arg), void *arg,
                            struct archived_disk **archived);
/* The disk for the node to use in the place of the log's own. */
struct disk *archived_disk(struct archived_disk *a);
/* Call this after each turn of the node, and at *next_ms: looks at an archive that was away again, and notices one that hangs. Returns
 * true if it is back and old files are waiting for it. Each change is logged once, with the name of the setting. */
bool archived_disk_turn(struct archived_disk *a, uint64_t now_ms, uint64_t *next_ms);
/* Gives up the copy under way. */
void archived_disk_close(struct archived_disk *a);

/* For the status of this process, which has one such disk at most. Returns false if it has none. *folder: the path of the archive.
 * *trouble: why it takes no files, as errno has it, ETIMEDOUT if it does not answer; 0: it takes them, as far as is known. */
bool archived_disk_look(const char **folder, int *trouble);

#endif
