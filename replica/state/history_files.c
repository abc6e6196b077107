#include "replica/state/history_files.h"

#include <fcntl.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#include "common/base/free_space.h"
#include "replica/engine/dir/gap_files.h"
#include "replica/engine/dir/state_dir.h"
#include "replica/engine/disk/remove.h"
#include "replica/engine/disk/segment_archive.h"
#include "replica/engine/log/read_with_archive.h"

#define LOG_DIR "log"
enum { ARCHIVE_TIMEOUT_S = 10 };

/* ---- the event loop ---- */

bool history_files_save_start(struct disk *log, uint64_t segment, uint64_t released_ms,
                              struct own_blocks own)
{
    const struct writer w = history_start_encode(log, segment, released_ms, own);
    const bool saved = !w.full && state_dir_put(LOG_DIR "/" HISTORY_START_FILE, w.start,
                                                w.len) == ERR_OK;

    free(w.start);
    return saved;
}

/* ---- the backfill's thread ---- */

static void close_log(struct history_files *files)
{
    if (files->log != NULL)
        with_archive_close(files->log);
    files->log = NULL;
}

/* An unavailable archive matters only once the first segment has left the log directory. */
static enum err open_log(void *arg, struct disk **log)
{
    struct history_files *files = arg;
    enum err err;

    close_log(files);
    err = with_archive_open_unpinned(LOG_DIR, &files->log);
    if (err == ERR_OK &&
        with_archive_add(files->log, files->archive, ARCHIVE_TIMEOUT_S) != 0 &&
        history_start_find(files->log).segment > 1)
        err = ERR_IO;
    *log = files->log;
    return err;
}

static enum err write_file(void *arg, const char *name, const void *bytes, size_t len)
{
    const struct history_files *files = arg;
    const enum err err =
        state_dir_replace(files->fd, name, bytes, len, (uid_t)-1, (gid_t)-1);

    return err == ERR_OK ? state_dir_sync(LOG_DIR, "the log directory") : err;
}

/* The archiver reports an archive that cannot be opened. */
static enum err archive_file(const struct history_files *files, const char *name)
{
    const int archive = open(files->archive, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    struct disk_copy_progress progress = {0};
    enum err err;

    if (archive < 0)
        return ERR_REFUSED;
    err = disk_archive_put(files->fd, archive, name, &progress);
    close(archive);
    return err;
}

static enum err remove_file(void *arg, const char *name, bool archive)
{
    const struct history_files *files = arg;
    enum err err = faccessat(files->fd, name, F_OK, 0) == 0 ? ERR_OK : ERR_NOT_FOUND;

    if (err == ERR_OK && archive)
        err = archive_file(files, name);
    return err == ERR_OK ? disk_remove(files->fd, name, "the log directory") : err;
}

static uint64_t free_space(void *arg)
{
    const struct history_files *files = arg;

    return free_space_usable(free_space_of(files->fd, NULL));
}

/* If the archive is unavailable, the fetch stops once a file cannot be moved there. */
static uint64_t archive_space(void *arg, bool *is_shared)
{
    const struct history_files *files = arg;

    *is_shared = free_space_is_shared(files->fd, files->archive);
    return free_space_usable(free_space_of(-1, files->archive));
}

static enum err read_gaps(void *arg, struct gap_list *gaps)
{
    (void)arg;
    return gap_files_add_shared(gaps);
}

enum err history_files_open(struct history_files *files,
                            struct backfill_files *operations)
{
    enum err err;

    files->fd = open(LOG_DIR, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (files->fd < 0)
        return err_errno("open", LOG_DIR);
    err = disk_posix_open_read_only(LOG_DIR, &files->dir);
    if (err != ERR_OK)
        close(files->fd);
    *operations =
        (struct backfill_files){files,       files->dir, open_log,  write_file,
                                remove_file, free_space, read_gaps, archive_space};
    return err;
}

void history_files_close(struct history_files *files)
{
    close_log(files);
    disk_posix_close(files->dir);
    close(files->fd);
}
