#include "replica/engine/dir/gap_files.h"

#include <assert.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#include "common/base/minmax.h"
#include "common/base/small_file.h"
#include "replica/engine/dir/clock_file.h"
#include "replica/engine/dir/state_dir.h"

enum err gap_file_load(const char *path, struct gap_list *list)
{
    char *text = malloc(GAP_LIST_TEXT_MAX);
    size_t len = 0;
    enum err err =
        text != NULL ? small_file_read(path, text, GAP_LIST_TEXT_MAX, &len) : ERR_MEMORY;

    if (err == ERR_OK)
        err = gap_list_parse(list, text, len);
    free(text);
    return err == ERR_NOT_FOUND ? ERR_OK : err;
}

enum err gap_file_save(int dir, const char *name, const struct gap_list *list,
                       uid_t owner, gid_t group)
{
    char *text = malloc(GAP_LIST_TEXT_MAX);
    struct writer w = writer_of(text, GAP_LIST_TEXT_MAX);
    enum err err;

    if (text == NULL)
        return ERR_MEMORY;
    gap_list_format(list, &w);
    assert(!w.full);
    err = state_dir_replace(dir, name, text, w.len, owner, group);
    free(text);
    return err;
}

enum err gap_file_put(const char *path, const struct gap_list *list)
{
    struct writer w = writer_growing();
    enum err err;

    gap_list_format(list, &w);
    err = w.full ? ERR_MEMORY
                 : state_dir_put(path, w.len > 0 ? (char *)w.start : "", w.len);
    free(w.start);
    return err;
}

/* A restore's gap stays dismissed when it becomes final. */
static struct gap as_dismissed(struct gap gap)
{
    if (gap.cause == GAP_RESTORING)
        gap.cause = GAP_RESTORE;
    return gap;
}

/* The calls of a few crashes must not displace the dismissal of any other gap. */
static size_t dismissal_to_forget(const struct gap_list *dismissed)
{
    for (size_t i = 0; i < dismissed->count; i++)
        if (outage_reason_of(&dismissed->gap[i]) == OUTAGE_CALL_ABANDONED)
            return i;
    return 0;
}

/* A call must not return when its dismissal is forgotten. If this fails, the dismissal still hides it. */
static void delete_calls(const char *path, const struct gap_list *dismissed)
{
    struct gap_list list = {0};
    const enum err err = gap_file_load(path, &list);
    const size_t count = list.count;

    for (size_t i = count; i-- > 0;)
        if (outage_reason_of(&list.gap[i]) == OUTAGE_CALL_ABANDONED &&
            gap_list_has(dismissed, &list.gap[i]))
            gap_list_remove(&list, i);
    if (err == ERR_OK && list.count < count)
        (void)gap_file_put(path, &list);
    gap_list_clear(&list);
}

enum err gap_files_dismiss(const struct gap_list *gaps)
{
    struct gap_list dismissed = {0};
    enum err err = gap_file_load(GAPS_DISMISSED_FILE, &dismissed);

    if (err == ERR_MALFORMED)
        err = ERR_OK;
    for (size_t i = 0; i < gaps->count && err == ERR_OK; i++) {
        const struct gap gap = as_dismissed(gaps->gap[i]);

        if (dismissed.count == GAP_LIST_MAX)
            gap_list_remove(&dismissed, dismissal_to_forget(&dismissed));
        err = gap_list_add(&dismissed, &gap);
    }
    if (err == ERR_OK)
        err = gap_file_put(GAPS_DISMISSED_FILE, &dismissed);
    if (err == ERR_OK) {
        delete_calls(GAPS_FILE, &dismissed);
        delete_calls(GAPS_LEARNED_FILE, &dismissed);
    }
    gap_list_clear(&dismissed);
    return err;
}

void gap_files_load_dismissed(struct gap_list *list)
{
    (void)gap_file_load(access(GAPS_DISMISSED_FILE_IN_BACKUP, F_OK) == 0
                            ? GAPS_DISMISSED_FILE_IN_BACKUP
                            : GAPS_DISMISSED_FILE,
                        list);
}

void gap_files_remove_dismissed(struct gap_list *list)
{
    struct gap_list dismissed = {0};

    if (list->count == 0)
        return;
    gap_files_load_dismissed(&dismissed);
    for (size_t i = list->count; i-- > 0;) {
        const struct gap gap = as_dismissed(list->gap[i]);

        if (gap_list_dismisses(&dismissed, &gap) ||
            gap_is_set_aside_from(&gap, &dismissed))
            gap_list_remove(list, i);
    }
    gap_list_clear(&dismissed);
}

enum err gap_files_add_shared(struct gap_list *list)
{
    struct gap_list own = {0};
    enum err err = gap_file_load(GAPS_FILE, &own);

    for (size_t i = 0; i < own.count && err == ERR_OK; i++)
        if (gap_is_shared(&own.gap[i]))
            err = gap_list_add(list, &own.gap[i]);
    gap_list_clear(&own);
    if (err == ERR_OK)
        err = gap_file_load(GAPS_LEARNED_FILE, list);
    gap_files_remove_dismissed(list);
    return err;
}

enum err gap_files_set_restores_aside(void)
{
    struct gap_list own = {0}, dismissed = {0};
    enum err err = gap_file_load(GAPS_FILE, &own);
    bool has_changed = false;

    (void)gap_file_load(GAPS_DISMISSED_FILE, &dismissed);
    for (size_t i = 0; i < own.count; i++) {
        struct gap *gap = &own.gap[i];

        if (gap->cause == GAP_RESTORE && !gap_list_dismisses(&dismissed, gap)) {
            gap->cause = GAP_JOIN;
            has_changed = true;
        }
    }
    /* A damaged file stays as it is, so that reports keep naming it. */
    err = err == ERR_OK && has_changed ? gap_file_put(GAPS_FILE, &own) : ERR_OK;
    gap_list_clear(&own);
    gap_list_clear(&dismissed);
    return err;
}

bool gap_is_set_aside_from(const struct gap *gap, const struct gap_list *list)
{
    struct gap restore = *gap;

    restore.cause = GAP_RESTORE;
    return gap->cause == GAP_JOIN && gap_list_has(list, &restore);
}

uint64_t gap_stamp_read(const char *path)
{
    struct stat st;

    /* The sandbox of the history process does not allow the system call stat. */
    if (fstatat(AT_FDCWD, path, &st, 0) != 0 || st.st_mtime <= 0)
        return 0;
    return (uint64_t)st.st_mtime * 1000 + (uint64_t)st.st_mtim.tv_nsec / 1000000;
}

void gap_stamp_write(const char *path, uint64_t ms)
{
    const struct timespec time = {(time_t)(ms / 1000), (long)(ms % 1000) * 1000000};
    const int fd = open(path, O_WRONLY | O_CREAT | O_NOFOLLOW | O_CLOEXEC, 0600);

    if (fd < 0)
        return;
    (void)futimens(fd, (struct timespec[]){time, time});
    close(fd);
}

/* The clock file is later than the stamp if version 0.4.0 has run since, or if the last run had
 * its clock in the past. */
static uint64_t stopped_ms(uint64_t alive_ms)
{
    const struct clock_guard_times clock = clock_file_load().guard;

    return max_u64(alive_ms, max_u64(clock.confirmed_ms, clock.candidate_ms));
}

bool gap_stamps_are_stale(bool running)
{
    /* The node writes the two stamps in the opposite order. */
    const uint64_t alive_ms = gap_stamp_read(GAP_STAMP_ALIVE);
    const uint64_t updated_ms = gap_stamp_read(GAP_STAMP_UPDATED);

    return alive_ms > updated_ms ||
           (!running && stopped_ms(alive_ms) > updated_ms + GAP_DOWNTIME_MIN_MS);
}

struct gap gap_stamps_read_outage(bool running, struct outage *outage)
{
    const uint64_t able_ms = gap_stamp_read(GAP_STAMP_ABLE),
                   alive_ms = gap_stamp_read(GAP_STAMP_ALIVE);
    struct gap downgraded = {.cause = GAP_DOWN}, stopped = {.cause = GAP_DOWN};

    *outage = (struct outage){
        able_ms != 0 && alive_ms != 0 ? OUTAGE_REFUSING : OUTAGE_NONE, able_ms};
    if (gap_stamps_are_stale(running))
        downgraded = outage_enter(outage, OUTAGE_NONE, gap_stamp_read(GAP_STAMP_UPDATED));
    if (!running && alive_ms != 0)
        stopped = outage_enter(outage, OUTAGE_STOPPED, stopped_ms(alive_ms));
    return gap_is_empty(&downgraded) ? stopped : downgraded;
}

static bool has_file(const char *dir, const char *name)
{
    char path[PATH_MAX + 8];

    snprintf(path, sizeof path, "%s/%s", dir, name);
    return access(path, R_OK) == 0;
}

bool gap_next_old_dir(const char *state_dir, bool for_restore, unsigned *next,
                      char dir[PATH_MAX])
{
    enum { NUMBER_MAX = 99 };

    while (*next < NUMBER_MAX * (for_restore ? 2 : 1)) {
        const unsigned number = *next % NUMBER_MAX + 1;
        const char separator = *next < NUMBER_MAX ? '/' : '.';

        ++*next;
        snprintf(dir, PATH_MAX, "%.*s%cold%.0u", PATH_MAX - 16, state_dir, separator,
                 number > 1 ? number : 0);
        /* A join does not move the lock file. */
        if (has_file(dir, "log") && has_file(dir, "lock") == for_restore)
            return true;
    }
    return false;
}
