/* common/import/csv.h: Splits the rows of a CSV file into cells. No I/O.
 * Cells may be quoted, with inner quotes doubled, and may then span lines.
 * Source: RFC 4180. */
#ifndef COMMON_IMPORT_CSV_H
#define COMMON_IMPORT_CSV_H
#include "common/import/decode/lines.h"

enum {
    /* A cell is cut to this many bytes, which is still too long for any value, and for any
     * key with its escapes. */
    CSV_CELL_MAX = 520,
    CSV_ROW_MAX = 32768,    /* bytes of a row's cells after they are cut */
    CSV_COLUMNS_MAX = 1024, /* further columns are ignored */
};

struct csv_row {
    unsigned line;     /* number of the row's first line */
    struct slice raw;  /* the row as it is in the file */
    const char *error; /* a static string if the row is malformed; it then has no cells */
    size_t count;      /* number of cells */
    size_t used;       /* the same without trailing empty cells */
    size_t filled;     /* number of cells that are not empty */
    size_t
        first_doubtful; /* the first cell whose separator is followed by a space, as in prose */
    /* NUL-terminated, without quotes or the escapes of csv_escape(); points into `text`.
     * A line break within a cell is one \n. */
    struct slice cell[CSV_COLUMNS_MAX];
    bool quoted[CSV_COLUMNS_MAX];
    char text[CSV_ROW_MAX + CSV_COLUMNS_MAX];
};

/* Reads the next row that is not empty. Returns false at the end of the text. */
bool csv_next(struct lines *lines, char separator, struct csv_row *row);
/* Returns a cell, counted from 0, or an empty string if the row is shorter. */
struct slice csv_cell(const struct csv_row *row, size_t column);
/* Returns the first cell that is not empty. The row must not be malformed. */
struct slice csv_first_text(const struct csv_row *row);
/* Replaces the bytes `which` in `cell`, which is text of the row, with spaces. */
void csv_to_spaces(struct csv_row *row, struct slice cell, const char *which);
/* Returns true if most further lines of a quoted cell look like rows, as they do between
 * two stray quotation marks. */
bool csv_hides_rows(struct slice cell, char separator);

#endif
