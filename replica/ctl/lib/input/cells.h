/* replica/ctl/lib/input/cells.h: the cells of a line in a file of totals (import/totals_file.h). Pure. */
#ifndef REPLICA_CTL_LIB_INPUT_CELLS_H
#define REPLICA_CTL_LIB_INPUT_CELLS_H
#include <stdbool.h>
#include <stddef.h>

/* A piece of a line, which is the caller's. */
struct piece {
    const char *at;
    size_t len;
};

struct cells {
    struct piece name, total;
    bool more;  /* the total has a separator in it, as if there were more columns */
    bool shown; /* it is a line of "database show" */
};
struct cells line_split(struct piece line);
/* Only a line of "database show": at the first colon that a blank or the line's end follows. False: it is none. */
bool line_split_shown(struct piece line, struct cells *cells);

/* The next line of a text, and *at is behind it. It ends with \n, \r or both, as people's machines have it. */
struct piece line_take(const char **at, const char *end);
/* True if there are only blanks and separators. */
bool line_is_empty(struct piece line);
/* True for "42 results found.", which ends what Asterisk shows. */
bool line_is_closing(struct piece line);

/* Leave out the blanks at both ends. */
struct piece piece_trim(struct piece p);

#endif
