/* common/import/columns.h: Works out the layout of a CSV file of notes from all of
 * its rows: the separator, the header, and the columns of keys, values and expiry times.
 * No I/O. */
#ifndef COMMON_IMPORT_COLUMNS_H
#define COMMON_IMPORT_COLUMNS_H
#include <stdint.h>

#include "common/import/csv.h"

enum { COLUMNS_NONE = CSV_COLUMNS_MAX, COLUMNS_JOINED_MAX = 3, COLUMNS_ERROR_SIZE = 400 };

struct columns_options {
    /* Values of --key-column, --value-column and --expiry-column, or NULL: a title, or a
     * number from 1. `key` may list several with commas, and the others may be "none". */
    const char *key, *value, *until;
    bool prefixes;   /* --prefixes */
    uint64_t now_ms; /* with `utc`, as for datetime_parse() */
    bool utc;
};

struct columns {
    char separator;
    unsigned header_line; /* 0 if there is no header */
    struct slice header;  /* that line's text */
    unsigned data_line;   /* rows before this line are the header or headings */
    /* counted from 0, or COLUMNS_NONE. Only an export has a column of note names. */
    size_t name, key, value, until;
    /* further columns, whose cells are appended to the key */
    size_t joined[COLUMNS_JOINED_MAX], joined_count;
    size_t width; /* a row with more cells is malformed */
    size_t used;  /* number of columns, up to the last that has any data */
    size_t rows;  /* number of data rows */
    bool phone_title, prefix_title; /* what the header calls the keys */
    bool phones;                    /* the first column has mostly full phone numbers */
    bool numbers;                   /* most keys are numbers */
    bool number_title;              /* and the header says that they all are */
    bool paths;                     /* most keys look like AstDB's "/family/key" */
    bool value_title;       /* the header calls the value column a value or a target */
    bool value_phone_title; /* it calls the values phone numbers */
    bool value_paths;       /* most values start with a slash */
    bool value_names;       /* values are the names that belong to numbers */
    bool value_optional;    /* values are descriptions, so an empty one stands for 1 */
};

/* Returns false, with a message in `error`, if the layout is ambiguous or contradicts the
 * options, or if the text is an error message. */
bool columns_detect(struct columns *columns, struct lines lines,
                    const struct columns_options *options,
                    char error[COLUMNS_ERROR_SIZE]);

/* Returns true if the column holds the key or a part of it. */
bool columns_is_key(const struct columns *columns, size_t column);

/* Returns true for the comments that lines_next() cannot tell from data: "; text" unless
 * semicolons separate the cells, and "#text" or "//text" in a list of phone numbers. */
bool columns_is_comment(const struct columns *columns, const struct csv_row *row);

#endif
