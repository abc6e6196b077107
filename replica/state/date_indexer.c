#include "replica/state/date_indexer.h"

#include <fcntl.h>
#include <limits.h>
#include <poll.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "common/base/clock.h"
#include "replica/engine/dir/state_dir.h"
#include "replica/history/date_scan.h"

#define LOG_DIR "log"
enum {
    /* Every query reads the part of the log that the index lacks. */
    UPDATE_BYTES = 256 * 1024,
    UPDATE_INTERVAL_MS = 1000,
    RETRY_MS = 60 * 1000,
    STOP_MS = 1000,
};

struct date_update {
    pthread_t thread;
    struct date_scan scan;
    struct indexed_log log;
    char archive[PATH_MAX];
    enum err err;
};

/* ---- the thread ---- */

/* The directory is not synced, because the former file remains valid. */
static enum err save(const struct date_index *index)
{
    const struct writer w = date_index_encode(index);
    const int dir = open(LOG_DIR, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    const enum err err = w.full || dir < 0
                             ? ERR_IO
                             : state_dir_replace(dir, DATE_INDEX_FILE, w.start, w.len,
                                                 (uid_t)-1, (gid_t)-1);

    if (dir >= 0)
        close(dir);
    free(w.start);
    return err;
}

static void *run(void *arg)
{
    struct date_update *update = arg;
    struct date_index index = {0};
    const enum err err = date_scan_run(&update->scan, LOG_DIR, &index),
                   saved = index.segments > 0 ? save(&index) : ERR_OK;

    update->err = err != ERR_OK ? err : saved;
    date_index_clear(&index);
    return NULL;
}

/* ---- the event loop ---- */

static bool has_new_chunks(const struct indexed_log *indexed,
                           const struct indexed_log *log)
{
    return log->fetched_bytes != indexed->fetched_bytes ||
           log->fetch_state != indexed->fetch_state;
}

/* Readers use the index only if it ends in a live segment. A log that is read quickly needs none. */
static bool is_due(const struct indexed_log *indexed, const struct indexed_log *log,
                   uint64_t first_live_lsn)
{
    if (log->end_lsn < WAL_SEGMENT_MIN && log->fetched_bytes == 0)
        return false;
    return log->end_lsn >= indexed->end_lsn + UPDATE_BYTES ||
           (indexed->end_lsn <= first_live_lsn && log->end_lsn > indexed->end_lsn) ||
           log->oldest_segment != indexed->oldest_segment ||
           log->erases != indexed->erases || has_new_chunks(indexed, log);
}

static bool start(struct date_indexer *indexer, const struct indexed_log *log,
                  const char *archive)
{
    struct date_update *update = calloc(1, sizeof *update);

    if (update == NULL)
        return false;
    update->log = *log;
    if (archive != NULL) {
        snprintf(update->archive, sizeof update->archive, "%s", archive);
        update->scan.archive = update->archive;
    }
    update->scan.limit_lsn = log->end_lsn;
    update->scan.oldest = log->oldest_segment;
    update->scan.erases = log->erases;
    update->scan.has_new_chunks = has_new_chunks(&indexer->indexed, log);
    if (pthread_create(&update->thread, NULL, run, update) == 0)
        indexer->update = update;
    else
        free(update);
    return indexer->update != NULL;
}

/* Returns false if an update is still running. */
static bool finish(struct date_indexer *indexer, uint64_t now_ms)
{
    struct date_update *update = indexer->update;

    if (update == NULL)
        return true;
    if (pthread_tryjoin_np(update->thread, NULL) != 0)
        return false;
    if (update->err == ERR_OK)
        indexer->indexed = update->log;
    else if (update->err != ERR_NOT_FOUND)
        indexer->next_ms = now_ms + RETRY_MS;
    free(update);
    indexer->update = NULL;
    return true;
}

uint64_t date_indexer_turn(struct date_indexer *indexer, struct node *node,
                           const char *archive, const struct backfill_status *fetch,
                           uint64_t now_ms)
{
    struct node_history history;
    struct indexed_log log;

    if (now_ms < indexer->next_ms)
        return indexer->next_ms;
    indexer->next_ms = now_ms + UPDATE_INTERVAL_MS;
    if (!finish(indexer, now_ms) || indexer->next_ms > now_ms + UPDATE_INTERVAL_MS)
        return indexer->next_ms;
    history = node_history(node);
    log = (struct indexed_log){wal_mark(node_wal(node)).lsn, history.start.segment,
                               fetch->bytes, fetch->state, history.keep.erase};
    if (!is_due(&indexer->indexed, &log, wal_first(node_wal(node)))) {
        indexer->next_ms = 0;
        return UINT64_MAX;
    }
    if (!start(indexer, &log, archive))
        indexer->next_ms = now_ms + RETRY_MS;
    return indexer->next_ms;
}

void date_indexer_stop(struct date_indexer *indexer)
{
    const uint64_t deadline_ms = clock_mono_ms() + STOP_MS;

    if (indexer->update != NULL)
        atomic_store(&indexer->update->scan.cancelled, true);
    while (!finish(indexer, 0) && clock_mono_ms() < deadline_ms)
        poll(NULL, 0, 1);
}
