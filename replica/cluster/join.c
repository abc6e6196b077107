#include "replica/cluster/join.h"

#include <errno.h>
#include <fcntl.h>
#include <sodium.h>
#include <stdio.h>
#include <sys/stat.h>
#include <unistd.h>

#include "common/base/log.h"
#include "replica/cluster/files.h"
#include "replica/dir/dir.h"
#include "replica/dir/key.h"

static const char *const notes[ENTRY_WAYS] = {
    [ENTRY_KEEP] = "entry.keep", [ENTRY_DROP] = "entry.drop", [ENTRY_ADD] = "entry.add"};

enum { PATH_SIZE = ENTRY_MARK_SIZE, ENTRY_ASIDES_MAX = 100 };

/* An empty log has this name while it is deleted. */
#define LOG_GOING "log.going"

/* number: from 1. */
static void aside_name(unsigned number, char name[ENTRY_ASIDE_SIZE])
{
    snprintf(name, ENTRY_ASIDE_SIZE, "old%.0u", number > 1 ? number : 0);
}

enum err entry_note(const struct roster *roster, const struct public_key *self,
                    enum entry_way way)
{
    return files_put_roster(notes[way], roster, self);
}

/* ENTRY_WAYS: none is noted. */
static enum entry_way noted_way(void)
{
    enum entry_way way = ENTRY_KEEP;

    while (way < ENTRY_WAYS && access(notes[way], F_OK) != 0)
        way++;
    return way;
}

bool entry_is_noted(void)
{
    return noted_way() != ENTRY_WAYS;
}

/* ---- the log ---- */

static const char *inside(const char *folder, const char *name, char path[PATH_SIZE])
{
    snprintf(path, PATH_SIZE, "%s/%s", folder, name);
    return path;
}

bool entry_find_to_add(char folder[ENTRY_ASIDE_SIZE], char mark[ENTRY_MARK_SIZE])
{
    for (unsigned i = 1; i < ENTRY_ASIDES_MAX; i++) {
        aside_name(i, folder);
        if (access(inside(folder, ENTRY_TO_ADD, mark), F_OK) == 0)
            return true;
    }
    return false;
}

/* If that fails, the log does not open, and says why. */
void entry_mend(void)
{
    if (entry_is_noted())
        (void)mkdir("log", 0700);
}

static enum err delete_log(void)
{
    enum err err = files_remove_tree(LOG_GOING);

    if (err == ERR_OK && rename("log", LOG_GOING) != 0)
        err = err_errno("rename", "log");
    return err == ERR_OK ? files_remove_tree(LOG_GOING) : err;
}

/* The first one that has no log: a crash may have left one half made. */
static enum err make_aside(char folder[ENTRY_ASIDE_SIZE])
{
    char path[PATH_SIZE];

    for (unsigned i = 1; i < ENTRY_ASIDES_MAX; i++) {
        aside_name(i, folder);
        if (access(inside(folder, "log", path), F_OK) != 0)
            break;
    }
    return mkdir(folder, 0700) == 0 || errno == EEXIST ? ERR_OK
                                                       : err_errno("make", folder);
}

static enum err sync_folder(const char *path)
{
    const int fd = open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    const enum err err = fd >= 0 && fsync(fd) == 0 ? ERR_OK : err_errno("sync", path);

    if (fd >= 0)
        close(fd);
    return err;
}

static enum err set_log_aside(bool to_add)
{
    char folder[ENTRY_ASIDE_SIZE], path[PATH_SIZE];
    enum err err = make_aside(folder);

    if (err == ERR_OK)
        err = state_dir_put(inside(folder, "FORMAT", path), STATE_FORMAT,
                            sizeof STATE_FORMAT - 1);
    if (err == ERR_OK && to_add)
        err = state_dir_put(inside(folder, ENTRY_TO_ADD, path), "", 0);
    if (err == ERR_OK && link(KEY_FILE, inside(folder, KEY_FILE, path)) != 0 &&
        errno != EEXIST)
        err = err_errno("make", path);
    if (err == ERR_OK)
        err = sync_folder(folder);
    if (err == ERR_OK && rename("log", inside(folder, "log", path)) != 0)
        err = err_errno("move the folder log to", path);
    if (err != ERR_OK)
        return err;
    log_info(
        "what this node has counted so far is set aside in %s of the state directory",
        folder);
    return sync_folder(folder);
}

/* A log without a block may be another cluster's all the same, by its checkpoint. */
static enum err empty_log(bool holds, bool to_add)
{
    enum err err = holds ? set_log_aside(to_add) : delete_log();

    if (err == ERR_OK && mkdir("log", 0700) != 0)
        err = err_errno("make", "log");
    if (err == ERR_OK)
        err = files_remove_tree(ETCD_FOLDER);
    return err == ERR_OK ? files_remove_tree(STATE_RESTORED) : err;
}

/* ---- the rest ---- */

static enum err take_next_key(const struct public_key *self)
{
    struct key_pair next;
    enum err err = key_read_named(ENTRY_NEXT_KEY, false, &next);
    const bool taken = err == ERR_OK && roster_same_key(&next.public, self);

    sodium_memzero(&next, sizeof next);
    if (!taken)
        return files_remove_tree(ENTRY_NEXT_KEY);
    log_info("this node has a new key from now on");
    return rename(ENTRY_NEXT_KEY, KEY_FILE) == 0 ? ERR_OK
                                                 : err_errno("replace", KEY_FILE);
}

enum err entry_finish(bool holds)
{
    const enum entry_way way = noted_way();
    struct public_key self;
    struct roster roster;
    enum err err;

    if (way == ENTRY_WAYS)
        return ERR_OK;
    err = files_read_roster(notes[way], &roster, &self);
    if (err != ERR_OK) {
        log_error("%s in the state directory cannot be read: remove it, and join again",
                  notes[way]);
        return ERR_MALFORMED;
    }
    if (way != ENTRY_KEEP)
        err = empty_log(holds, way == ENTRY_ADD);
    /* They would let machines into a cluster that their maker did not mean. */
    if (err == ERR_OK && way != ENTRY_KEEP)
        err = files_remove_tree(INVITATIONS_FILE);
    if (err == ERR_OK)
        err = take_next_key(&self);
    if (err == ERR_OK)
        err = sync_folder(".");
    if (err == ERR_OK && rename(notes[way], ROSTER_FILE) != 0)
        err = err_errno("make", ROSTER_FILE);
    return err == ERR_OK ? sync_folder(".") : err;
}
