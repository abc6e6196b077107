#include "common/base/file_exists.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "common/base/timed_call.h"

/* Thread function: returns non-NULL if `path` exists. Frees `path`, because the caller
 * may have timed out and returned. */
static void *check_exists(void *path)
{
    static char yes;
    const bool found = access(path, F_OK) == 0;

    free(path);
    return found ? &yes : NULL;
}

bool file_exists_timed(const char *path)
{
    char *copy = strdup(path);
    void *found = NULL;
    bool started = false;

    if (copy != NULL &&
        timed_call(FILE_EXISTS_TIMEOUT_S, check_exists, copy, &found, &started))
        return found != NULL;
    if (!started)
        free(copy);
    return false;
}

bool file_exists_in_path(const char *program, char path[PATH_MAX])
{
    const char *dirs = getenv("PATH");
    struct stat file;

    if (dirs == NULL)
        dirs = "/usr/bin";
    for (size_t len; *dirs != '\0'; dirs += len + (dirs[len] == ':')) {
        len = strcspn(dirs, ":");
        snprintf(path, PATH_MAX, "%.*s/%s", (int)len, dirs, program);
        if (dirs[0] == '/' && stat(path, &file) == 0 && S_ISREG(file.st_mode) &&
            access(path, X_OK) == 0)
            return true;
    }
    return false;
}
