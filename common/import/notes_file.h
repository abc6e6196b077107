/* common/import/notes_file.h: Parses a file of notes. No I/O. The format is
 * determined from the whole file before the first row is returned:
 * - The output of "tallyctl notes --format csv", possibly re-saved by a spreadsheet.
 * - AstDB, as printed by Asterisk's "database show" or by sqlite3: /CF/201 is the note CF
 *   with the key 201.
 * - A CSV list of keys without note names (see columns.h). A missing value is 1. */
#ifndef COMMON_IMPORT_NOTES_FILE_H
#define COMMON_IMPORT_NOTES_FILE_H
#include "common/import/columns.h"

/* The header line of "tallyctl notes --format csv". */
extern const char notes_file_header[];
/* The warning for a row whose empty name has been replaced by 1. */
extern const char notes_file_no_name[];

enum notes_file_format {
    NOTES_FILE_LIST,
    NOTES_FILE_EXPORT,
    NOTES_FILE_DATABASE_SHOW,
    NOTES_FILE_ASTDB_TABLE,
};

/* Parser state, set up by notes_file_init(). Copy it to read the rows more than once. */
struct notes_file {
    struct lines lines;
    /* only notes with this name are returned; NULL for all. Not copied. */
    const char *name;
    enum notes_file_format format;
    struct columns columns; /* all zero for "database show" */
    bool any_key;           /* --key-column was given, so keys need not look alike */
    bool prefixes;          /* --prefixes was given, so each key gets a star */
    unsigned country;       /* the node's; the caller sets it after notes_file_init() */
    /* "database show": one more than lines.footers at the last entry; 0 before the first */
    unsigned listing;
    char error[COLUMNS_ERROR_SIZE];
};

struct notes_file_row {
    unsigned line;
    /* All four are NUL-terminated. `of` (the note's key) and `until` (its expiry time)
     * may be empty. They point into this struct. */
    struct slice name, of, value, until;
    const char *error;   /* why the row is rejected; NULL if it is not */
    const char *skipped; /* what the row is, if it is neither a note nor an error */
    const char *warning; /* why a valid row may not be what was meant; else NULL */
    struct csv_row cells;
    char key[CSV_ROW_MAX + 2]; /* storage for `of`, if it differs from its cell */
    char message[256];         /* storage for `error` */
};

/* Starts parsing `text`, which must remain valid until parsing ends. If `name` is not
 * NULL, it selects the notes with that name, and names the notes of a list. Returns NULL
 * on success, or an error message, valid as long as *r, if the whole file is unusable. */
const char *notes_file_init(struct notes_file *r, const char *name,
                            const struct columns_options *options, const char *text,
                            size_t len);

/* Parses the next row. Returns false at the end of the file. */
bool notes_file_next(struct notes_file *r, struct notes_file_row *row);

#endif
