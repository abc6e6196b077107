#include "common/base/small_file.h"

#include <errno.h>
#include <stdio.h>

enum err small_file_read(const char *path, void *bytes, size_t size, size_t *len)
{
    FILE *file = fopen(path, "re");
    enum err err;
    int saved_errno;

    if (file == NULL)
        return errno == ENOENT ? ERR_NOT_FOUND : ERR_IO;
    *len = fread(bytes, 1, size, file);
    err = ferror(file) ? ERR_IO : fgetc(file) != EOF ? ERR_TOO_LONG : ERR_OK;
    saved_errno = errno;
    fclose(file);
    errno = saved_errno;
    return err;
}

bool small_file_read_text(const char *path, char *text, size_t size)
{
    size_t len = 0;

    (void)small_file_read(path, text, size - 1, &len);
    text[len] = '\0';
    return len > 0;
}
