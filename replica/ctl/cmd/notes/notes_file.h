/* replica/ctl/cmd/notes/notes_file.h: read a file of notes. No I/O. It is one of these:
 *   what "tallyctl notes --format csv" writes, also after a spreadsheet has saved it
 *   what Asterisk's "database show" writes: of /CF/201, the note is CF, and the key is 201
 *   a list without names, as CSV: keys, and a value behind each. Without a value it is 1. The first line may have titles
 * Cells have commas, semicolons or tabs in between. They may have quotes, and a quote in those is doubled.
 * Source: RFC 4180. */
#ifndef REPLICA_CTL_CMD_NOTES_NOTES_FILE_H
#define REPLICA_CTL_CMD_NOTES_NOTES_FILE_H
#include <stdbool.h>
#include <stddef.h>

#include "replica/ctl/lib/input/cells.h"

/* The first line of the first kind. */
extern const char note_rows_titles[];

/* Where reading is. Made by note_rows_begin(). */
struct note_rows {
    const char *at, *end; /* the caller's text */
    const char *name;     /* the caller's; NULL: all */
    char separator;
    bool named;           /* it is of the first kind */
    unsigned line;        /* of the row that was read last, from 1 on */
    unsigned header_line; /* it has titles; 0: there is none */
};

enum { NOTE_ROW_MAX = 4096 }; /* bytes of a line */

struct note_row {
    unsigned line;
    struct piece name, of, value,
        until;         /* `of` and `until` may be empty. They end with a NUL byte */
    const char *wrong; /* why it is refused: static; NULL: it is not */
    char text[NOTE_ROW_MAX + 4]; /* the texts are here */
};

/* Begin to read text, which has to stay until the end. name: only notes of this name, and those of a list without names have it; NULL: all.
 * Returns NULL, or what is wrong with the whole file: a static sentence. */
const char *note_rows_begin(struct note_rows *r, const char *name, const char *text,
                            size_t len);

/* Read the next row. Returns false at the end. */
bool note_rows_next(struct note_rows *r, struct note_row *row);

#endif
