#include "replica/engine/dir/fresh_start.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <jansson.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "common/base/clock.h"
#include "common/base/log.h"
#include "common/base/small_file.h"
#include "common/base/timed_call.h"
#include "replica/engine/dir/state_dir.h"

enum { TEXT_SIZE = PATH_MAX + 32, MANIFEST_SIZE = 8192, SEARCH_TIMEOUT_S = 2 };

bool fresh_start_read(struct fresh_start *start)
{
    char text[TEXT_SIZE], *end;

    (void)small_file_read_text(FRESH_START_FILE, text, sizeof text);
    start->started_ms = strtoull(text, &end, 10);
    snprintf(start->backup, sizeof start->backup, "%s", *end == '\n' ? end + 1 : "");
    return start->backup[0] != '\0';
}

/* tallyctl may run as root, but the node must be able to read the file. */
static enum err save(const struct fresh_start *start)
{
    char text[TEXT_SIZE];
    const int len =
        snprintf(text, sizeof text, "%" PRIu64 "\n%s", start->started_ms, start->backup);
    struct stat dir = {.st_uid = (uid_t)-1, .st_gid = (gid_t)-1};
    enum err err;

    if (geteuid() == 0)
        (void)stat(".", &dir);
    err = state_dir_replace(AT_FDCWD, FRESH_START_FILE, text, (size_t)len, dir.st_uid,
                            dir.st_gid);
    return err == ERR_OK ? state_dir_sync(".", ".") : err;
}

enum err fresh_start_begin(void)
{
    return save(&(struct fresh_start){.started_ms = clock_wall_ms()});
}

enum err fresh_start_end(void)
{
    return unlink(FRESH_START_FILE) == 0 || errno == ENOENT
               ? ERR_OK
               : err_errno("delete", FRESH_START_FILE);
}

/* ---- the search ---- */

struct search {
    char dir[PATH_MAX];
    struct fresh_start start;
};

static uint64_t made_ms_of(const json_t *manifest)
{
    return (uint64_t)json_integer_value(json_object_get(manifest, "made_ms"));
}

/* If `name` is a backup, and the latest of its key so far, stores its manifest under that key. */
static void add_backup(json_t *latest, const char *dir, const char *name)
{
    char path[PATH_MAX], text[MANIFEST_SIZE];
    const char *key;
    json_t *manifest;

    if (snprintf(path, sizeof path, "%s/%s/FORMAT", dir, name) >= (int)sizeof path ||
        !small_file_read_text(path, text, sizeof text) ||
        strncmp(text, BACKUP_FORMAT, strlen(BACKUP_FORMAT)) != 0)
        return;
    manifest = json_loads(text + strlen(BACKUP_FORMAT), JSON_DISABLE_EOF_CHECK, NULL);
    key = json_string_value(json_object_get(manifest, "key"));
    *strrchr(path, '/') = '\0';
    if (key != NULL && made_ms_of(manifest) > made_ms_of(json_object_get(latest, key)) &&
        json_object_set_new(manifest, "path", json_string_nocheck(path)) == 0)
        json_object_set(latest, key, manifest);
    json_decref(manifest);
}

/* A key with a backup after the start is this node's, or that of a node that shares the directory. */
static void *find_former_backup(void *arg)
{
    struct search *s = arg;
    DIR *dir = opendir(s->dir);
    json_t *latest = json_object(), *manifest, *found = NULL;
    const struct dirent *entry;
    const char *key;

    while (dir != NULL && (entry = readdir(dir)) != NULL)
        if (entry->d_name[0] != '.')
            add_backup(latest, s->dir, entry->d_name);
    json_object_foreach(latest, key, manifest)
    {
        if (made_ms_of(manifest) < s->start.started_ms &&
            made_ms_of(manifest) > made_ms_of(found))
            found = manifest;
    }
    if (found != NULL)
        snprintf(s->start.backup, sizeof s->start.backup, "%s",
                 json_string_value(json_object_get(found, "path")));
    json_decref(latest);
    if (dir != NULL)
        closedir(dir);
    return found != NULL ? s : NULL;
}

void fresh_start_check_default(const char *state_dir)
{
    /* A search on a network mount that hangs outlives this call. */
    static struct search s;
    /* A unit gives its runtime directory and its backup directory the same name. */
    const char *runtime_dir = getenv("RUNTIME_DIRECTORY");
    void *found = NULL;
    bool started;

    if (fresh_start_read(&s.start) || s.start.started_ms == 0)
        return;
    snprintf(s.dir, sizeof s.dir, "/var/backups/%s",
             basename(runtime_dir != NULL ? runtime_dir : state_dir));
    if (!timed_call(SEARCH_TIMEOUT_S, find_former_backup, &s, &found, &started) ||
        found == NULL)
        return;
    log_warn("data may be lost: this node starts empty, but %s is an earlier node's "
             "backup. tallyctl status has the remedy",
             s.start.backup);
    (void)save(&s.start);
}

bool fresh_start_check(const char *dir)
{
    struct search s;
    const bool was_lost = fresh_start_read(&s.start);

    if (s.start.started_ms == 0)
        return false;
    snprintf(s.dir, sizeof s.dir, "%s", dir);
    if (find_former_backup(&s) != NULL) {
        (void)save(&s.start);
        return true;
    }
    if (!was_lost)
        (void)fresh_start_end();
    return was_lost;
}
