/* replica/ctl/cmd/notes/notes_file.h: Parses a file of notes. No I/O. There are three
 * formats:
 * - The output of "tallyctl notes --format csv", possibly re-saved by a spreadsheet.
 * - The output of Asterisk's "database show": /CF/201 is the note CF with the key 201.
 * - A CSV key/value list without note names. A missing value is 1. A header is optional.
 * Cells are separated by commas, semicolons or tabs. They may be quoted, with inner
 * quotes doubled.
 * Source: RFC 4180. */
#ifndef REPLICA_CTL_CMD_NOTES_NOTES_FILE_H
#define REPLICA_CTL_CMD_NOTES_NOTES_FILE_H
#include <stdbool.h>
#include <stddef.h>

#include "replica/ctl/lib/input/name_and_total_cells.h"

/* The header line of "tallyctl notes --format csv". */
extern const char notes_file_header[];

/* Parser state, set up by notes_file_init(). */
struct notes_file {
    const char *at, *end; /* the unread part of the caller's text */
    /* only notes with this name are returned; NULL for all. Not copied. */
    const char *name;
    char separator;
    bool has_name_column; /* the file has the format of "tallyctl notes --format csv" */
    unsigned line;        /* number of the line read last, starting at 1 */
    unsigned header_line; /* line number of the header; 0 if there is none */
};

enum { NOTES_FILE_ROW_MAX = 4096 }; /* maximum length of a row, in bytes */

struct notes_file_row {
    unsigned line;
    /* All four are NUL-terminated. `of` (the note's key) and `until` (its expiry time)
     * may be empty. */
    struct slice name, of, value, until;
    /* why the row is rejected, a static string; NULL if it is accepted */
    const char *error;
    /* storage for the row's name, key, value and expiry time, each with its NUL */
    char text[NOTES_FILE_ROW_MAX + 4];
};

/* Starts parsing `text`, which must remain valid until parsing ends. If `name` is not
 * NULL, it selects the notes with that name, and names the notes of a key/value list.
 * Returns NULL on success, or a static error message if the whole file is unusable. */
const char *notes_file_init(struct notes_file *r, const char *name, const char *text,
                            size_t len);

/* Parses the next row. Returns false at the end of the file. */
bool notes_file_next(struct notes_file *r, struct notes_file_row *row);

#endif
