/* common/import/csv.h: Splits the rows of a CSV file into cells. No I/O.
 * Cells may be quoted, with inner quotes doubled, and may then span lines.
 * Source: RFC 4180. */
#ifndef COMMON_IMPORT_CSV_H
#define COMMON_IMPORT_CSV_H
#include "common/import/lines.h"

enum {
    CSV_ROW_MAX = 4096, /* bytes */
    CSV_COLUMNS_MAX = 128,
};

struct csv_row {
    unsigned line;     /* number of the row's first line */
    struct slice raw;  /* the row as it is in the file */
    const char *error; /* a static string if the row is malformed; it then has no cells */
    size_t count;      /* number of cells */
    size_t used;       /* the same without trailing empty cells */
    size_t filled;     /* number of cells that are not empty */
    /* NUL-terminated, without quotes or the escapes of csv_escape(); points into `text` */
    struct slice cell[CSV_COLUMNS_MAX];
    bool quoted[CSV_COLUMNS_MAX];
    char text[CSV_ROW_MAX + CSV_COLUMNS_MAX];
};

/* Reads the next row that is not empty. Returns false at the end of the text. */
bool csv_next(struct lines *lines, char separator, struct csv_row *row);
/* Returns a cell, counted from 0, or an empty string if the row is shorter. */
struct slice csv_cell(const struct csv_row *row, size_t column);

#endif
