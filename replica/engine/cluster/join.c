#include "replica/engine/cluster/join.h"

#include <errno.h>
#include <sodium.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "common/base/log.h"
#include "common/base/small_file.h"
#include "replica/engine/cluster/cluster_state_files.h"
#include "replica/engine/dir/fresh_start.h"
#include "replica/engine/dir/gap_files.h"
#include "replica/engine/dir/key.h"
#include "replica/engine/dir/state_dir.h"

static const char *const stage_files[CLUSTER_JOIN_MODES] = {
    [CLUSTER_JOIN_KEEP] = "entry.keep",
    [CLUSTER_JOIN_DROP] = "entry.drop",
    [CLUSTER_JOIN_ADD] = "entry.add",
    [CLUSTER_JOIN_MERGE] = "entry.merge"};

#define STAGED_MARKER "entry." CLUSTER_JOIN_MARKER

enum { PATH_SIZE = CLUSTER_JOIN_MARKER_SIZE, FORMER_LOGS_MAX = 100 };

/* A log directory without blocks is renamed to this before it is deleted, so that a crash
 * cannot leave a partly deleted log. */
#define LOG_BEING_DELETED "log.going"

/* Formats the directory of a former log: "old" for number 1, then "old2", "old3",
 * ... */
static void former_dir_name(unsigned number, char name[CLUSTER_JOIN_DIR_SIZE])
{
    snprintf(name, CLUSTER_JOIN_DIR_SIZE, "old%.0u", number > 1 ? number : 0);
}

enum err cluster_join_stage(const struct roster *roster, const struct public_key *self,
                            enum cluster_join_mode mode, const char *marker)
{
    const enum err err = state_dir_put(STAGED_MARKER, marker, strlen(marker));

    return err == ERR_OK ? cluster_files_write_roster(stage_files[mode], roster, self)
                         : err;
}

/* Returns the mode of the join that is saved on disk and awaits completion, or
 * CLUSTER_JOIN_MODES if there is none. */
static enum cluster_join_mode staged_mode(void)
{
    enum cluster_join_mode mode = CLUSTER_JOIN_KEEP;

    while (mode < CLUSTER_JOIN_MODES && access(stage_files[mode], F_OK) != 0)
        mode++;
    return mode;
}

bool cluster_join_is_staged(void)
{
    return staged_mode() != CLUSTER_JOIN_MODES;
}

bool cluster_join_stages_merge(void)
{
    return staged_mode() == CLUSTER_JOIN_MERGE;
}

/* ---- the former log ---- */

static const char *join_path(const char *dir, const char *name, char path[PATH_SIZE])
{
    snprintf(path, PATH_SIZE, "%s/%s", dir, name);
    return path;
}

bool cluster_join_next_former_log(unsigned *number, char dir[CLUSTER_JOIN_DIR_SIZE])
{
    char path[PATH_SIZE];

    while (++*number < FORMER_LOGS_MAX) {
        former_dir_name(*number, dir);
        if (access(join_path(dir, "log", path), F_OK) == 0)
            return true;
    }
    return false;
}

bool cluster_join_find_marker(char dir[CLUSTER_JOIN_DIR_SIZE],
                              char marker[CLUSTER_JOIN_MARKER_SIZE])
{
    for (unsigned i = 1; i < FORMER_LOGS_MAX; i++) {
        former_dir_name(i, dir);
        if (access(join_path(dir, CLUSTER_JOIN_MARKER, marker), F_OK) == 0)
            return true;
    }
    return false;
}

bool cluster_join_is_to_merge(const char *dir)
{
    char path[PATH_SIZE];

    return access(join_path(dir, CLUSTER_JOIN_MARKER, path), F_OK) == 0 &&
           access(join_path(dir, CLUSTER_JOIN_MERGE_MARKER, path), F_OK) == 0;
}

bool cluster_join_awaits_bills(void)
{
    char dir[CLUSTER_JOIN_DIR_SIZE], path[PATH_SIZE];

    for (unsigned number = 0; cluster_join_next_former_log(&number, dir);)
        if (cluster_join_is_to_merge(dir) &&
            access(join_path(dir, GAPS_RECORDED_MARKER, path), F_OK) != 0)
            return true;
    return false;
}

/* A mkdir() failure is ignored here: opening the log then fails and reports the cause. */
void cluster_join_repair_log_dir(void)
{
    if (cluster_join_is_staged())
        (void)mkdir("log", 0700);
}

static enum err delete_log(void)
{
    enum err err = cluster_files_remove_tree(LOG_BEING_DELETED);

    if (err == ERR_OK && rename("log", LOG_BEING_DELETED) != 0)
        err = err_errno("rename", "log");
    return err == ERR_OK ? cluster_files_remove_tree(LOG_BEING_DELETED) : err;
}

/* Creates the first directory that does not hold a log yet. It may already exist,
 * left incomplete by a crash. */
static enum err make_former_dir(char dir[CLUSTER_JOIN_DIR_SIZE])
{
    char path[PATH_SIZE];

    for (unsigned i = 1; i < FORMER_LOGS_MAX; i++) {
        former_dir_name(i, dir);
        if (access(join_path(dir, "log", path), F_OK) != 0)
            break;
    }
    return mkdir(dir, 0700) == 0 || errno == EEXIST ? ERR_OK : err_errno("create", dir);
}

/* A join that version 0.8.0 has staged has no text for the marker. */
static enum err write_marker(const char *dir)
{
    char text[CLUSTER_JOIN_MARKER_TEXT_MAX], path[PATH_SIZE];
    size_t len = 0;
    const enum err err = small_file_read(STAGED_MARKER, text, sizeof text, &len);

    if (err != ERR_OK && err != ERR_NOT_FOUND)
        return err_errno("read", STAGED_MARKER);
    return state_dir_put(join_path(dir, CLUSTER_JOIN_MARKER, path), text, len);
}

static enum err keep_as_former_log(enum cluster_join_mode mode)
{
    char dir[CLUSTER_JOIN_DIR_SIZE], path[PATH_SIZE];
    enum err err = make_former_dir(dir);

    if (err == ERR_OK)
        err = state_dir_put(join_path(dir, "FORMAT", path), STATE_FORMAT,
                            sizeof STATE_FORMAT - 1);
    /* The directory may be that of an earlier join, whose log was deleted. */
    if (err == ERR_OK)
        err = cluster_files_remove_tree(join_path(dir, GAPS_RECORDED_MARKER, path));
    join_path(dir, CLUSTER_JOIN_MERGE_MARKER, path);
    if (err == ERR_OK)
        err = mode == CLUSTER_JOIN_MERGE ? state_dir_put(path, "", 0)
                                         : cluster_files_remove_tree(path);
    if (err == ERR_OK && mode != CLUSTER_JOIN_DROP)
        err = write_marker(dir);
    if (err == ERR_OK && link(KEY_FILE, join_path(dir, KEY_FILE, path)) != 0 &&
        errno != EEXIST)
        err = err_errno("create", path);
    if (err == ERR_OK)
        err = state_dir_sync(dir, dir);
    if (err == ERR_OK && rename("log", join_path(dir, "log", path)) != 0)
        err = err_errno("move the log directory to", path);
    if (err != ERR_OK)
        return err;
    log_info("moved this node's existing counts to %s in the state directory", dir);
    return state_dir_sync(dir, dir);
}

/* Replaces the log with an empty one, and removes the etcd directory and the marker of a
 * restored backup. Even a log without blocks must go, because its checkpoint may belong
 * to another cluster. */
static enum err reset_log(bool has_blocks, enum cluster_join_mode mode)
{
    enum err err = gap_files_set_restores_aside();

    if (err == ERR_OK)
        err = has_blocks ? keep_as_former_log(mode) : delete_log();
    if (err == ERR_OK && mkdir("log", 0700) != 0)
        err = err_errno("create", "log");
    if (err == ERR_OK)
        err = cluster_files_remove_tree(ETCD_DIR);
    return err == ERR_OK ? cluster_files_remove_tree(STATE_RESTORED) : err;
}

/* ---- completing the join ---- */

static enum err switch_to_next_key(const struct public_key *self, bool keeps_log)
{
    struct key_pair next;
    enum err err = key_read_named(CLUSTER_JOIN_NEXT_KEY, false, &next);
    const bool is_self = err == ERR_OK && roster_same_key(&next.public, self);

    sodium_memzero(&next, sizeof next);
    if (!is_self)
        return cluster_files_remove_tree(CLUSTER_JOIN_NEXT_KEY);
    /* A node that keeps its log must not keep its former etcd member, and must catch up
     * before it issues numbers, as after a restore. */
    if (keeps_log) {
        err = cluster_files_remove_tree(ETCD_DIR);
        if (err == ERR_OK)
            err = cluster_files_remove_tree(INVITATIONS_FILE);
        if (err == ERR_OK)
            err = state_dir_put(STATE_RESTORED, "", 0);
        if (err == ERR_OK)
            err = state_dir_put(CLUSTER_JOIN_RENUMBER, "", 0);
        if (err != ERR_OK)
            return err;
    }
    log_info("this node now has a new key");
    return rename(CLUSTER_JOIN_NEXT_KEY, KEY_FILE) == 0 ? ERR_OK
                                                        : err_errno("replace", KEY_FILE);
}

enum err cluster_join_finish(bool has_blocks)
{
    const enum cluster_join_mode mode = staged_mode();
    struct public_key self;
    struct roster roster;
    enum err err;

    if (mode == CLUSTER_JOIN_MODES)
        return ERR_OK;
    err = cluster_files_read_roster(stage_files[mode], &roster, &self);
    if (err != ERR_OK) {
        log_error("%s in the state directory cannot be read: remove it, and join again",
                  stage_files[mode]);
        return ERR_MALFORMED;
    }
    if (mode != CLUSTER_JOIN_KEEP)
        err = reset_log(has_blocks, mode);
    /* Open invitations were meant for the previous cluster, and must not admit machines
     * to the new one. */
    if (err == ERR_OK && mode != CLUSTER_JOIN_KEEP)
        err = cluster_files_remove_tree(INVITATIONS_FILE);
    /* The cluster has the data of a member that this node replaces. */
    if (err == ERR_OK && mode != CLUSTER_JOIN_KEEP)
        err = fresh_start_end();
    if (err == ERR_OK)
        err = switch_to_next_key(&self, mode == CLUSTER_JOIN_KEEP);
    if (err == ERR_OK)
        err = state_dir_sync(".", ".");
    if (err == ERR_OK && rename(stage_files[mode], ROSTER_FILE) != 0)
        err = err_errno("create", ROSTER_FILE);
    if (err == ERR_OK)
        err = cluster_files_remove_tree(STAGED_MARKER);
    return err == ERR_OK ? state_dir_sync(".", ".") : err;
}
