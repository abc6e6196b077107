#include "common/base/file_exists.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "common/base/timed_call.h"

/* Returns something else than NULL if it exists. The path is freed here, since nobody may wait for this any longer. */
static void *look(void *path)
{
    static char yes;
    const bool found = access(path, F_OK) == 0;

    free(path);
    return found ? &yes : NULL;
}

bool exists_soon(const char *path)
{
    char *copy = strdup(path);
    void *found = NULL;
    bool begun = false;

    if (copy != NULL && timed_call(EXISTS_WAIT_S, look, copy, &found, &begun))
        return found != NULL;
    if (!begun)
        free(copy);
    return false;
}

bool exists_in_path(const char *program, char path[PATH_MAX])
{
    const char *folders = getenv("PATH");
    struct stat file;

    if (folders == NULL)
        folders = "/usr/bin";
    for (size_t len; *folders != '\0'; folders += len + (folders[len] == ':')) {
        len = strcspn(folders, ":");
        snprintf(path, PATH_MAX, "%.*s/%s", (int)len, folders, program);
        if (folders[0] == '/' && stat(path, &file) == 0 && S_ISREG(file.st_mode) &&
            access(path, X_OK) == 0)
            return true;
    }
    return false;
}
