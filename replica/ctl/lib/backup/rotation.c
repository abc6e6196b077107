#include "replica/ctl/lib/backup/rotation.h"

#include <dirent.h>
#include <errno.h>
#include <fnmatch.h>
#include <inttypes.h>
#include <pwd.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

#include "common/base/clock.h"
#include "common/base/free_space.h"
#include "common/text/quantity.h"
#include "replica/ctl/lib/backup/backup_policy.h"
#include "replica/ctl/lib/backup/manifest.h"
#include "replica/output/json_get.h"
#include "replica/output/out.h"

enum { ENTRY_PATH_SIZE = PATH_MAX + ROTATION_NAME_SIZE };

struct entry {
    uint64_t sequence; /* 0 if the rotation must leave it alone */
    uint64_t next_verified;
    uint64_t history_start_ms; /* 0 if it has no history */
    bool is_truncated, has_omitted_history;
    char name[ROTATION_NAME_SIZE];
};

static void path_of(const struct rotation *r, const char *name,
                    char path[ENTRY_PATH_SIZE])
{
    snprintf(path, ENTRY_PATH_SIZE, "%s/%s", r->dir, name);
}

static int has_rotated_name(const struct dirent *entry)
{
    return strlen(entry->d_name) < ROTATION_NAME_SIZE &&
           fnmatch("tally-[0-9]*-*-*.*[0-9]", entry->d_name, 0) == 0;
}

static void read_entry(const struct rotation *r, struct entry *entry)
{
    char path[ENTRY_PATH_SIZE];
    json_auto_t *manifest = NULL;
    const json_t *history;
    struct stat st;

    path_of(r, entry->name, path);
    entry->sequence = 0;
    if (lstat(path, &st) == 0 && S_ISDIR(st.st_mode) &&
        manifest_read(path, &manifest) == ERR_OK)
        entry->sequence = backup_policy_sequence(manifest, entry->name, r->key);
    entry->next_verified =
        json_get_unsigned(json_object_get(manifest, "rotation"), "next_verified");
    history = json_object_get(manifest, "history");
    entry->history_start_ms = json_get_unsigned(history, "start_ms");
    entry->is_truncated = json_get_true(history, "truncated");
    entry->has_omitted_history = backup_policy_has_omitted_history(manifest, r->manifest);
}

static int latest_first(const void *a, const void *b)
{
    const struct entry *x = a, *y = b;

    return x->sequence > y->sequence ? -1 : x->sequence < y->sequence;
}

/* Lists the node's rotated backups, latest first. The caller frees *list. */
static enum err list_own(const struct rotation *r, struct entry **list, size_t *count)
{
    struct dirent **names;
    const int found = scandir(r->dir, &names, has_rotated_name, NULL);

    *list = NULL;
    *count = 0;
    if (found < 0)
        return err_errno("list", r->dir);
    *list = calloc((size_t)found + 1, sizeof **list);
    for (int i = 0; i < found; i++) {
        if (*list != NULL) {
            struct entry *entry = &(*list)[*count];

            memccpy(entry->name, names[i]->d_name, '\0', sizeof entry->name);
            read_entry(r, entry);
            *count += entry->sequence != 0;
        }
        free(names[i]);
    }
    free(names);
    if (*list == NULL)
        return ERR_MEMORY;
    qsort(*list, *count, sizeof **list, latest_first);
    return ERR_OK;
}

static bool may_use(const char *dir)
{
    const struct passwd *user;

    if (eaccess(dir, R_OK | W_OK | X_OK) == 0 || errno != EACCES ||
        (user = getpwuid(geteuid())) == NULL)
        return true;
    ctl_complain(
        "the user %s may not write to %s. If that directory has only this node's "
        "backups, run as root: chown -R %s: %s",
        user->pw_name, dir, user->pw_name, dir);
    return false;
}

enum err rotation_begin(struct rotation *r)
{
    const time_t now = (time_t)(clock_wall_ms() / 1000);
    char date[16], path[ENTRY_PATH_SIZE];
    struct entry *list;
    struct stat st;
    struct tm tm;
    size_t count;
    enum err err;

    if (mkdir(r->dir, 0700) != 0 && errno != EEXIST)
        return err_errno("create", r->dir);
    if (!may_use(r->dir))
        return ERR_REFUSED;
    err = list_own(r, &list, &count);
    if (err != ERR_OK)
        return err;
    r->sequence = count > 0 ? list[0].sequence : 0;
    r->verify_from = count > 0 ? list[0].next_verified : 0;
    free(list);
    strftime(date, sizeof date, "%Y-%m-%d", localtime_r(&now, &tm));
    do {
        snprintf(r->name, sizeof r->name, "tally-%s.%" PRIu64, date, ++r->sequence);
        path_of(r, r->name, path);
    } while (lstat(path, &st) == 0);
    return place_sync_parent(r->dir);
}

bool rotation_has_space(const struct rotation *r, uint64_t bytes)
{
    char needed[QUANTITY_TEXT_SIZE], reserved[QUANTITY_TEXT_SIZE],
        available[QUANTITY_TEXT_SIZE];
    const struct free_space space = free_space_of(-1, r->dir);
    const uint64_t reserve = backup_policy_reserve(bytes, space.size);

    if (free_space_usable(space) >= bytes + reserve)
        return true;
    quantity_bytes(bytes, needed);
    quantity_bytes(reserve, reserved);
    quantity_bytes(space.free, available);
    ctl_complain("%s has %s free, but the backup needs %s and must leave %s. Free some "
                 "space, or use another disk",
                 r->dir, available, needed, reserved);
    return false;
}

json_t *rotation_paths(const struct rotation *r)
{
    json_t *paths = json_array();
    struct entry *list;
    size_t count;

    if (list_own(r, &list, &count) != ERR_OK)
        return paths;
    for (size_t i = 0; i < count; i++) {
        char path[ENTRY_PATH_SIZE];

        path_of(r, list[i].name, path);
        json_array_append_new(paths, json_string_nocheck(path));
    }
    free(list);
    return paths;
}

/* Marks the backups that alone have the history before some time, as after a restore that left it
 * out. A truncated one does not count, because the next night's may begin later still. */
static void mark_older_history(struct entry *list, size_t count)
{
    uint64_t earliest_ms = UINT64_MAX;

    for (size_t i = 0; i < count; i++) {
        if (list[i].history_start_ms == 0 || list[i].history_start_ms >= earliest_ms)
            continue;
        earliest_ms = list[i].history_start_ms;
        list[i].has_omitted_history |= !list[i].is_truncated;
    }
}

enum err rotation_prune(const struct rotation *r, uint64_t keep, bool out_of_space,
                        json_t *deleted, json_t *kept)
{
    struct entry *list;
    size_t count;
    enum err err = list_own(r, &list, &count);

    if (r->wants_older_history)
        mark_older_history(list, count);
    for (size_t i = count; i-- > 1;) {
        char path[ENTRY_PATH_SIZE];
        enum err removal;

        if ((out_of_space ? count : i + 1) <= keep)
            continue;
        path_of(r, list[i].name, path);
        if (list[i].has_omitted_history) {
            json_array_append_new(kept, json_string(path));
            continue;
        }
        count--;
        removal = place_remove(path);
        if (removal == ERR_OK)
            json_array_append_new(deleted, json_string(path));
        else
            err = removal;
    }
    free(list);
    return err;
}
