/* replica/ctl/lib/input/cells.h: Splits the lines of an import file into a name and a
 * total (see import/totals_file.h for the formats). No I/O. */
#ifndef REPLICA_CTL_LIB_INPUT_CELLS_H
#define REPLICA_CTL_LIB_INPUT_CELLS_H
#include <stdbool.h>
#include <stddef.h>

/* A substring of the caller's text. It need not be NUL-terminated. */
struct piece {
    const char *at;
    size_t len;
};

struct cells {
    struct piece name, total;
    /* `total` contains a separator, so the line seems to have more than two columns */
    bool more;
    bool shown; /* the line is output of Asterisk's "database show" */
};
struct cells line_split(struct piece line);
/* Splits a line of Asterisk's "database show" at the first colon that is followed by a
 * space or the end of the line. Returns false if the line has another format. */
bool line_split_shown(struct piece line, struct cells *cells);

/* Returns the line at *at, without its terminator, and advances *at to the next line.
 * Accepts \n, \r and \r\n. */
struct piece line_take(const char **at, const char *end);
/* Returns true if the line has only whitespace and separators. */
bool line_is_empty(struct piece line);
/* Returns true for the last line of Asterisk's "database show", such as "42 results
 * found." */
bool line_is_closing(struct piece line);

/* Strips spaces and tabs from both ends. */
struct piece piece_trim(struct piece p);

#endif
