#include "replica/ctl/lib/move_aside_state_dir.h"

#include <dirent.h>
#include <mntent.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#include "replica/ctl/lib/shell_command.h"

enum { DESTINATION_SIZE = PATH_MAX + 32 };

static const char old_prefix[] = "old";

bool move_aside_is_destination(const char *name)
{
    size_t len = sizeof old_prefix - 1;

    return strncmp(name, old_prefix, len) == 0 &&
           name[len + strspn(name + len, "0123456789")] == '\0';
}

/* Reads the mount table, because a bind mount can have the same device number as its
 * parent, and statx() reports mount points only from Linux 5.8. */
static bool is_mount_point(const char *dir)
{
    char path[PATH_MAX];
    FILE *table = realpath(dir, path) ? setmntent("/proc/self/mounts", "re") : NULL;
    const struct mntent *mount;
    bool found = false;

    if (table == NULL)
        return false;
    while (!found && (mount = getmntent(table)) != NULL)
        found = strcmp(mount->mnt_dir, path) == 0;
    endmntent(table);
    return found;
}

static bool is_symlink_or_mount(const char *dir)
{
    struct stat own;

    return (lstat(dir, &own) == 0 && S_ISLNK(own.st_mode)) || is_mount_point(dir);
}

/* Picks the first unused name among path+suffix, path+suffix+"2", and so on. If the
 * destination existed, `mv` would move the directory into it. */
static void choose_destination(const char *path, const char *suffix,
                               char destination[DESTINATION_SIZE])
{
    struct stat st;

    snprintf(destination, DESTINATION_SIZE, "%s%s", path, suffix);
    for (int i = 2; lstat(destination, &st) == 0 && i < 1000; i++)
        snprintf(destination, DESTINATION_SIZE, "%s%s%d", path, suffix, i);
}

/* Appends the names of all entries of `dir` that have to be moved before it can hold a
 * new state directory. */
static void append_entries(const char *dir, char *to, size_t size)
{
    DIR *stream = opendir(dir);
    const struct dirent *entry;

    while (stream != NULL && (entry = readdir(stream)) != NULL) {
        const char *name = entry->d_name;

        if (strcmp(name, ".") == 0 || strcmp(name, "..") == 0 ||
            strcmp(name, "lost+found") == 0 || move_aside_is_destination(name))
            continue;
        shell_append_word(to, size, name);
        shell_append(to, size, " ");
    }
    if (stream != NULL)
        closedir(stream);
}

void move_aside_plan(const char *state_dir, struct move_aside *plan)
{
    char dir[PATH_MAX], destination[DESTINATION_SIZE], *to = plan->commands;
    const size_t size = sizeof plan->commands;
    const char *name;
    bool stays;

    snprintf(dir, sizeof dir, "%s", state_dir);
    /* With a trailing slash, lstat() would follow a symlink. */
    for (size_t len = strlen(dir); len > 1 && dir[len - 1] == '/'; len--)
        dir[len - 1] = '\0';
    stays = is_symlink_or_mount(dir);
    choose_destination(dir, stays ? "/old" : ".old", destination);
    name = strrchr(destination, '/') + 1;
    plan->destination[0] = to[0] = '\0';
    shell_append_word(plan->destination, sizeof plan->destination, destination);
    shell_append(to, size, stays ? "(cd " : "mv ");
    shell_append_word(to, size, dir);
    shell_append(to, size, stays ? " && mkdir " : " ");
    shell_append(to, size, stays ? name : plan->destination);
    if (!stays)
        return;
    shell_append(to, size, " && mv ");
    append_entries(dir, to, size);
    shell_append(to, size, name);
    shell_append(to, size, ")");
}

void move_aside_plan_log(const char *state_dir, struct move_aside *plan)
{
    char log[PATH_MAX + 8], destination[DESTINATION_SIZE];

    snprintf(log, sizeof log, "%s/log", state_dir);
    choose_destination(log, ".damaged", destination);
    plan->destination[0] = '\0';
    shell_append_word(plan->destination, sizeof plan->destination, destination);
    snprintf(plan->commands, sizeof plan->commands, "mv ");
    shell_append_word(plan->commands, sizeof plan->commands, log);
    shell_append(plan->commands, sizeof plan->commands, " ");
    shell_append(plan->commands, sizeof plan->commands, plan->destination);
}
