#include "replica/ctl/lib/input/read_file.h"

#include <errno.h>
#include <iconv.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "common/text/lenient.h"

enum { FILE_MAX = 64 * 1024 * 1024 }; /* bytes */

static bool read_stream(FILE *file, char **text, size_t *len)
{
    size_t size = 0, got;

    do {
        if (*len == size) {
            char *more = realloc(*text, size = size == 0 ? 65536 : 2 * size);

            if (more == NULL)
                return false;
            *text = more;
        }
        got = fread(*text + *len, 1, size - *len, file);
        *len += got;
    } while (got > 0 && *len <= FILE_MAX);
    return ferror(file) == 0;
}

/* Of a file without a byte order mark, the first character tells. */
static const char *utf16_of(const char *text)
{
    return text[0] == '\0' ? "UTF-16BE" : text[1] == '\0' ? "UTF-16LE" : "UTF-16";
}

/* Make UTF-8 of UTF-16. */
static bool to_utf8(char **text, size_t *len)
{
    const size_t size = *len / 2 * 3 + 1; /* Two bytes become three at most. */
    iconv_t converter = iconv_open("UTF-8", utf16_of(*text));
    char *from = *text, *utf8 = malloc(size), *to = utf8;
    size_t left = *len, room = size;
    bool good = converter != (iconv_t)-1 && utf8 != NULL &&
                iconv(converter, &from, &left, &to, &room) != (size_t)-1;

    if (converter != (iconv_t)-1)
        iconv_close(converter);
    if (!good) {
        free(utf8);
        return false;
    }
    free(*text);
    *text = utf8;
    *len = size - room;
    return true;
}

bool whole_file_read(const struct ctl *ctl, const char *word, char **text, size_t *len)
{
    char path[PATH_MAX] = "standard input";
    const bool standard = strcmp(word, "-") == 0;
    FILE *file = stdin;
    bool good;

    *text = NULL;
    *len = 0;
    if (!standard && !ctl_path(ctl, word, path))
        return false;
    errno = 0;
    if (!standard)
        file = fopen(path, "r");
    good = file != NULL && read_stream(file, text, len);
    if (!good)
        ctl_complain("cannot read %s: %s", path, strerror(errno));
    else if (*len > FILE_MAX)
        ctl_complain("%s has more than 64 MiB: import it in parts", path);
    if (file != NULL && !standard)
        fclose(file);
    if (!good || *len > FILE_MAX)
        return false;
    good = !lenient_is_utf16(*text, *len) || to_utf8(text, len);
    if (!good)
        ctl_complain("%s is damaged, or UTF-16 that is cut off: save it as UTF-8", path);
    return good;
}
