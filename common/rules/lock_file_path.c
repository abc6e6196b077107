#include "common/rules/lock_file_path.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

const char *lock_file_path(const char *state_dir)
{
    static char path[256];
    const char *cache = getenv("CACHE_DIRECTORY");
    int len = (int)strlen(state_dir);

    while (len > 0 && state_dir[len - 1] == '/')
        len--;
    if (cache != NULL && *cache == '/')
        len = snprintf(path, sizeof path, "%s/" LOCK_FILE_NAME, cache);
    else
        len = snprintf(path, sizeof path, "%.*s.locks/" LOCK_FILE_NAME, len, state_dir);
    return (size_t)len < sizeof path && strpbrk(path, "\"$(),*:?[\\]{|}") == NULL ? path
                                                                                  : NULL;
}
