/* common/import/decode/lines.h: Reads the lines of an import file, and recognizes those
 * that hold no data in any format. No I/O.
 * Source: Asterisk main/db.c, handle_cli_database_show(). */
#ifndef COMMON_IMPORT_LINES_H
#define COMMON_IMPORT_LINES_H
#include "common/text/slice.h"

/* A position in the caller's text. Copy it to read ahead. */
struct lines {
    const char *at, *end; /* the unread part */
    unsigned number;      /* of the line read last, starting at 1 */
    unsigned footers;     /* how many "N results found." of "database show" were passed */
    char separator; /* as declared by Excel's "sep=;"; 0 if there was no such line */
};

struct lines lines_of(const char *text, size_t len);
/* Reads the next line, without its terminator (\n, \r or \r\n) or a byte order mark. */
struct slice lines_read(struct lines *lines);
/* Like lines_read(), but skips empty lines, "# comments", "// comments", horizontal rules, code fences,
 * "sep=;", console prompts and the footer of "database show". Returns false at the end of the text. */
bool lines_next(struct lines *lines, struct slice *line);
/* Skips the lines that start at or before `position`. */
void lines_skip_to(struct lines *lines, const char *position);

/* Splits a line of Asterisk's "database show" at the first colon that is followed by a
 * space or the end of the line. Returns false if the line has another format. */
bool lines_split_astdb(struct slice line, struct slice *path, struct slice *value);

#endif
