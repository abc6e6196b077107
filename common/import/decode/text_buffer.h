/* common/import/decode/text_buffer.h: Growing text with a size limit. No I/O. */
#ifndef COMMON_IMPORT_DECODE_TEXT_BUFFER_H
#define COMMON_IMPORT_DECODE_TEXT_BUFFER_H
#include "common/text/slice.h"

/* Decoders cut off a longer cell, and move further columns next to the last one. The CSV
 * parser reads less than that. */
enum { TEXT_BUFFER_CELL_MAX = 4097, TEXT_BUFFER_COLUMNS_MAX = 1024 };

/* Zero-initialize it, and set `max`. The caller frees `text`, which is NUL-terminated
 * after the first addition. */
struct text_buffer {
    char *text;
    size_t len, capacity, max;
    bool failed;  /* `max` or the memory was exceeded; all later additions are dropped */
    bool is_full; /* the cause of the failure is `max` */
};

void text_buffer_add(struct text_buffer *buffer, const char *text, size_t len);
void text_buffer_repeat(struct text_buffer *buffer, char c, size_t count);
/* Adds a cell of CSV, in quotes if necessary. Tabs become spaces. A line break becomes a
 * vertical tab, which csv.h reads as one, so that the rows keep their line numbers. */
void text_buffer_add_cell(struct text_buffer *buffer, struct slice cell);

#endif
