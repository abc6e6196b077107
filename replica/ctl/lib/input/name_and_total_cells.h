/* replica/ctl/lib/input/name_and_total_cells.h: Splits the lines of an import file into a name and a
 * total (see import/totals_file.h for the formats). No I/O. */
#ifndef REPLICA_CTL_LIB_INPUT_NAME_AND_TOTAL_CELLS_H
#define REPLICA_CTL_LIB_INPUT_NAME_AND_TOTAL_CELLS_H
#include <stdbool.h>
#include <stddef.h>

/* A substring of the caller's text. It need not be NUL-terminated. */
struct slice {
    const char *at;
    size_t len;
};

struct cells {
    struct slice name, total;
    /* `total` contains a separator, so the line seems to have more than two columns */
    bool extra_columns;
    bool is_astdb; /* the line is output of Asterisk's "database show" */
};
struct cells cells_split(struct slice line);
/* Splits a line of Asterisk's "database show" at the first colon that is followed by a
 * space or the end of the line. Returns false if the line has another format. */
bool cells_split_astdb(struct slice line, struct cells *cells);

/* Returns the line at *at, without its terminator, and advances *at to the next line.
 * Accepts \n, \r and \r\n. */
struct slice cells_next_line(const char **at, const char *end);
/* Returns true if the line has only whitespace and separators. */
bool cells_line_is_empty(struct slice line);
/* Returns true for the last line of Asterisk's "database show", such as "42 results
 * found." */
bool cells_line_is_footer(struct slice line);

/* Strips spaces and tabs from both ends. */
struct slice cells_trim(struct slice p);

#endif
