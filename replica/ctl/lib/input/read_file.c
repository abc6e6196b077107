#include "replica/ctl/lib/input/read_file.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "common/text/lenient_conf_lexer.h"
#include "replica/ctl/lib/input/file_type.h"
#include "replica/ctl/lib/input/utf16.h"

enum { FILE_MAX = 64 * 1024 * 1024 }; /* bytes */

static bool read_stream(FILE *file, char **text, size_t *len)
{
    size_t size = 0, got;

    do {
        if (*len == size) {
            char *grown = realloc(*text, size = size == 0 ? 65536 : 2 * size);

            if (grown == NULL)
                return false;
            *text = grown;
        }
        got = fread(*text + *len, 1, size - *len, file);
        *len += got;
    } while (got > 0 && *len <= FILE_MAX);
    return ferror(file) == 0;
}

/* Replaces the UTF-16 buffer *text with a UTF-8 one, or with NULL if it is invalid. */
static bool convert_utf16(char **text, size_t *len)
{
    char *utf16 = *text;

    *text = utf16_to_utf8(utf16, *len, len);
    free(utf16);
    return *text != NULL;
}

bool read_file_text(const struct ctl *ctl, const char *arg, char **text, size_t *len)
{
    char path[PATH_MAX] = "standard input";
    const bool is_stdin = strcmp(arg, "-") == 0;
    FILE *file = stdin;
    const char *what;
    bool ok;

    *text = NULL;
    *len = 0;
    if (!is_stdin && !ctl_resolve_path(ctl, arg, path))
        return false;
    errno = 0;
    if (!is_stdin)
        file = fopen(path, "r");
    ok = file != NULL && read_stream(file, text, len);
    if (!ok)
        ctl_complain("cannot read %s: %s", path, strerror(errno));
    else if (*len > FILE_MAX)
        ctl_complain("%s is larger than 64 MiB: import it in parts", path);
    if (file != NULL && !is_stdin)
        fclose(file);
    if (!ok || *len > FILE_MAX)
        return false;
    if (lenient_is_utf16(*text, *len) && !convert_utf16(text, len)) {
        ctl_complain("%s is damaged or truncated UTF-16: save it as UTF-8", path);
        return false;
    }
    what = file_type_check(*text, *len);
    if (what != NULL)
        ctl_complain("%s is %s", path, what);
    return what == NULL;
}
