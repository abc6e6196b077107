/* replica/ctl/cmd/import/totals_file.h: read a file of counters and their totals, as other programs write it. No I/O.
 * A line is a name and a total, each with quotes or without. Between them is a comma, a semicolon, a tab, blanks, or a
 * colon and a blank; the last is what Asterisk's "database show" writes, too.
 * Source: Asterisk main/db.c, handle_cli_database_show().
 * The first line is a header if the title of its second column has a usual word, such as "total" or "value".
 * A spreadsheet may have the sum of a column below it: a line called "Total", or not at all. It is one if the sum is right.
 * Any other '/' or ':' joins the parts of a key. In a counter's name it becomes a '-', and one in front is left out. */
#ifndef REPLICA_CTL_CMD_IMPORT_TOTALS_FILE_H
#define REPLICA_CTL_CMD_IMPORT_TOTALS_FILE_H
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "common/text/name.h"

struct totals_sum {
    uint64_t amount; /* of totals */
    size_t lines;
    bool unclear; /* one of them cannot be read */
};

/* Where reading is. Made by totals_begin(). */
struct totals {
    const char *at, *end;        /* the caller's text */
    unsigned line;               /* of the row that was read last, from 1 on */
    bool begun;                  /* a line with something on it was read */
    unsigned header_line;        /* 0: the file has no header */
    struct totals_sum all, part; /* of all counters; of those since the last sum */
};

struct totals_row {
    unsigned line;
    char name[NAME_MAX_BYTES + 1]; /* a valid counter's name; "" if the row is refused */
    int64_t total;                 /* 0 to 2^62 */
    bool sum; /* it is the sum of other lines, and no counter; with a name or without */
    bool like_sum;   /* it is a counter, though it is called like a sum */
    char wrong[200]; /* why it is refused, in UTF-8; "": it is not */
};

/* Begin to read text, which has to stay until the end. */
void totals_begin(struct totals *t, const char *text, size_t len);

/* Read the next row. Empty lines, a header and the last line of "database show" are no rows. Returns false at the end. */
bool totals_next(struct totals *t, struct totals_row *row);

#endif
