#include "tests/lib/unfinished_file.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>

#include "common/base/minmax.h"

static enum err read_pieces(struct disk_file *file, uint64_t offset, void *to, size_t len,
                            size_t *got)
{
    const struct unfinished_file *f = (struct unfinished_file *)file;

    *got = offset < f->len ? (size_t)min_u64(len, f->len - offset) : 0;
    if (*got > 0)
        memcpy(to, f->bytes + offset, *got);
    return ERR_OK;
}

enum err unfinished_file_prepare(struct unfinished_file *f, const struct disk_make *piece)
{
    static const struct disk_file_ops ops = {.read = read_pieces};

    f->file.ops = &ops;
    return piece->prepare != NULL ? piece->prepare(piece->arg, &f->file) : ERR_OK;
}

void unfinished_file_write(struct unfinished_file *f, const struct disk_make *piece)
{
    const size_t end = (size_t)piece->offset + piece->len;

    assert(piece->len > 0 && piece->size == piece->len);
    if (end > f->len) {
        uint8_t *bytes = realloc(f->bytes, end);

        assert(bytes != NULL);
        memset(bytes + f->len, 0, end - f->len);
        f->bytes = bytes;
        f->len = end;
    }
    memcpy(f->bytes + piece->offset, piece->bytes, piece->len);
}

void unfinished_file_clear(struct unfinished_file *f)
{
    free(f->bytes);
    *f = (struct unfinished_file){.bytes = NULL};
}
