#include "replica/ctl/lib/move_aside.h"

#include <dirent.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>

enum { FOLDER_SIZE = PATH_MAX + 32 };

static const char old[] = "old";

bool move_aside_is_one(const char *name)
{
    size_t len = sizeof old - 1;

    return strncmp(name, old, len) == 0 &&
           name[len + strspn(name + len, "0123456789")] == '\0';
}

/* What does not fit is left out. */
static void add(char *to, size_t size, const char *text)
{
    size_t at = strlen(to);

    snprintf(to + at, size - at, "%s", text);
}

/* Append a word as a shell reads it: in quotes if it needs any. */
static void add_word(char *to, size_t size, const char *word)
{
    static const char plain[] = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ"
                                "0123456789/._-+:@%,=";

    if (word[strspn(word, plain)] == '\0') {
        add(to, size, word);
        return;
    }
    add(to, size, "'");
    for (; *word != '\0'; word++)
        add(to, size, *word == '\'' ? "'\\''" : (char[]){*word, '\0'});
    add(to, size, "'");
}

static bool stays_in_place(const char *dir)
{
    struct stat own;
    struct statx mount;

    return (lstat(dir, &own) == 0 && S_ISLNK(own.st_mode)) ||
           (statx(AT_FDCWD, dir, 0, STATX_TYPE, &mount) == 0 &&
            (mount.stx_attributes & STATX_ATTR_MOUNT_ROOT) != 0);
}

/* Behind `path`, the first name that is free: `mv` would put a folder into one that is there. */
static void choose_folder(const char *path, const char *end, char folder[FOLDER_SIZE])
{
    struct stat st;

    snprintf(folder, FOLDER_SIZE, "%s%s", path, end);
    for (int i = 2; lstat(folder, &st) == 0 && i < 1000; i++)
        snprintf(folder, FOLDER_SIZE, "%s%s%d", path, end, i);
}

/* The names of all that a new state directory must not find. */
static void add_names(const char *dir, char *to, size_t size)
{
    DIR *stream = opendir(dir);
    const struct dirent *entry;

    while (stream != NULL && (entry = readdir(stream)) != NULL) {
        const char *name = entry->d_name;

        if (strcmp(name, ".") == 0 || strcmp(name, "..") == 0 ||
            strcmp(name, "lost+found") == 0 || move_aside_is_one(name))
            continue;
        add_word(to, size, name);
        add(to, size, " ");
    }
    if (stream != NULL)
        closedir(stream);
}

void move_aside_find(const char *state_dir, struct move_aside *move_aside)
{
    char dir[PATH_MAX], folder[FOLDER_SIZE], *to = move_aside->commands;
    const size_t size = sizeof move_aside->commands;
    const char *name;
    bool stays;

    snprintf(dir, sizeof dir, "%s", state_dir);
    for (size_t len = strlen(dir); len > 1 && dir[len - 1] == '/'; len--)
        dir[len - 1] = '\0'; /* Behind a slash a link is not seen. */
    stays = stays_in_place(dir);
    choose_folder(dir, stays ? "/old" : ".old", folder);
    name = strrchr(folder, '/') + 1;
    move_aside->folder[0] = to[0] = '\0';
    add_word(move_aside->folder, sizeof move_aside->folder, folder);
    add(to, size, stays ? "(cd " : "mv ");
    add_word(to, size, dir);
    add(to, size, stays ? " && mkdir " : " ");
    add(to, size, stays ? name : move_aside->folder);
    if (!stays)
        return;
    add(to, size, " && mv ");
    add_names(dir, to, size);
    add(to, size, name);
    add(to, size, ")");
}

void move_aside_find_log(const char *state_dir, struct move_aside *move_aside)
{
    char log[PATH_MAX + 8], folder[FOLDER_SIZE];

    snprintf(log, sizeof log, "%s/log", state_dir);
    choose_folder(log, ".damaged", folder);
    move_aside->folder[0] = '\0';
    add_word(move_aside->folder, sizeof move_aside->folder, folder);
    snprintf(move_aside->commands, sizeof move_aside->commands, "mv ");
    add_word(move_aside->commands, sizeof move_aside->commands, log);
    add(move_aside->commands, sizeof move_aside->commands, " ");
    add(move_aside->commands, sizeof move_aside->commands, move_aside->folder);
}
