/* common/import/notes_file.h: Parses a file of notes. No I/O. The format is
 * determined from the whole file before the first row is returned:
 * - The output of "tallyctl notes --format csv", possibly re-saved by a spreadsheet.
 * - AstDB, as printed by Asterisk's "database show" or by sqlite3: /CF/201 is the note CF
 *   with the key 201.
 * - A CSV list of keys without note names (see columns.h). A missing value is 1. */
#ifndef COMMON_IMPORT_NOTES_FILE_H
#define COMMON_IMPORT_NOTES_FILE_H
#include "common/import/columns.h"
#include "common/import/findings.h"
#include "common/import/key_cell.h"

/* The longest text of joined cells, and the longest line of AstDB. */
enum { NOTES_FILE_TEXT_MAX = COLUMN_LIST_MAX * (CSV_CELL_MAX + 1) };
enum { NOTES_FILE_KEY_SIZE = IMPORT_PREPEND_MAX + NOTES_FILE_TEXT_MAX + sizeof "*" };
enum { NOTES_FILE_PARTS_MAX = 16 }; /* keys of one line */

enum notes_file_format {
    NOTES_FILE_LIST,
    NOTES_FILE_EXPORT,
    NOTES_FILE_DATABASE_SHOW,
    NOTES_FILE_ASTDB_TABLE,
};

/* Parser state, set up by notes_file_init(). A copy yields the same rows again, however much
 * time has passed. */
struct notes_file {
    struct lines lines;
    const struct import_options *options; /* not copied */
    struct stored_lookup stored;
    enum notes_file_format format;
    /* Both are all zero for "database show". */
    const struct survey *survey;
    struct columns columns;
    unsigned part; /* which of the next line's keys is due, counted from 0 */
    /* "database show": one more than lines.footers at the last entry; 0 before the first */
    unsigned listing;
};

/* A line with several keys yields a row for each of them. */
struct notes_file_row {
    unsigned line, part;
    /* All four are NUL-terminated. `of` (the note's key) and `until` (its expiry time)
     * may be empty. They point into this struct. */
    struct slice name, of, value, until;
    const char *error;   /* why the row is rejected; NULL if it is not */
    const char *skipped; /* what the row is, if it is neither a note nor an error */
    enum finding_kind finding;
    enum key_cell_numbers numbers; /* in the key of a list */
    const char
        *advice;     /* a static text that replaces the finding's own advice, or NULL */
    bool is_unsplit; /* a limit has left several keys together in `of` */
    bool is_invalid_text; /* a cell that would be stored is not UTF-8 */
    const char *detail;   /* what the finding shows in place of the key, or NULL */
    struct csv_row cells; /* from here on, too large to clear for each row */
    char key[NOTES_FILE_KEY_SIZE];   /* storage for `of`, if it differs from its cell */
    char joined[COLUMN_JOINED_SIZE]; /* storage for `value`, if it is not one cell */
    char message[256];               /* storage for `error` */
};

/* Starts parsing `text`, which like stored->arg and the zero-initialized *survey must remain
 * valid until parsing ends. Fails if the whole file is unusable. */
bool notes_file_init(struct notes_file *r, struct survey *survey,
                     const struct import_options *options, struct slice text,
                     const struct stored_lookup *stored, struct import_refusal *refusal);

/* Parses the next row. Returns false at the end of the file. */
bool notes_file_next(struct notes_file *r, struct notes_file_row *row);

static inline bool notes_file_is_stored(const struct notes_file *r, struct slice key)
{
    return r->stored.find(r->stored.arg, key, true).value.len > 0;
}

#endif
