#include "common/import/decode/text_buffer.h"

#include <stdlib.h>
#include <string.h>

#include "common/base/minmax.h"

/* Appends `len` bytes for the caller to fill in. Returns NULL on failure. */
static char *extend(struct text_buffer *buffer, size_t len)
{
    buffer->is_full |= !buffer->failed && len > buffer->max - buffer->len;
    buffer->failed |= buffer->is_full;
    if (buffer->failed)
        return NULL;
    if (buffer->len + len >= buffer->capacity) {
        const size_t capacity =
            min_u64((buffer->len + len) / 4 * 5 + 256, buffer->max) + 1;
        char *grown = realloc(buffer->text, capacity);

        buffer->failed = grown == NULL;
        if (grown == NULL)
            return NULL;
        buffer->text = grown;
        buffer->capacity = capacity;
    }
    buffer->len += len;
    buffer->text[buffer->len] = '\0';
    return buffer->text + buffer->len - len;
}

void text_buffer_add(struct text_buffer *buffer, const char *text, size_t len)
{
    char *to = extend(buffer, len);

    if (to != NULL)
        memcpy(to, text, len);
}

void text_buffer_repeat(struct text_buffer *buffer, char c, size_t count)
{
    char *to = extend(buffer, count);

    if (to != NULL)
        memset(to, c, count);
}

void text_buffer_add_cell(struct text_buffer *buffer, struct slice cell)
{
    const bool quoted = slice_has_any(cell, ",;|\"");
    const char *const start = cell.at + slice_span(cell, " \r\n\t");

    text_buffer_repeat(buffer, '"', quoted);
    while (cell.len > 0) {
        const size_t plain = slice_find(cell, "\"\r\n\t");

        text_buffer_add(buffer, cell.at, plain);
        cell = slice_from(cell, plain);
        if (slice_starts_with(cell, "\"")) {
            text_buffer_repeat(buffer, '"', 2);
            cell = slice_from(cell, 1);
        } else if (cell.len > 0) {
            const struct slice gap = {cell.at, slice_span(cell, "\r\n\t")};
            const bool is_inner =
                cell.at > start && slice_span(cell, " \r\n\t") < cell.len;

            text_buffer_repeat(buffer,
                               is_inner && slice_has_any(gap, "\r\n") ? '\v' : ' ', 1);
            cell = slice_from(cell, gap.len);
        }
    }
    text_buffer_repeat(buffer, '"', quoted);
}
