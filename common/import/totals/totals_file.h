/* common/import/totals/totals_file.h: Parses a file of counter names and totals
 * exported by another program. No I/O.
 * Each line has a name and a total, either of which may be quoted. They are separated by
 * a comma, a semicolon, a tab, spaces, or a colon and a space, as in the output of
 * Asterisk's "database show".
 * Source: Asterisk main/db.c, handle_cli_database_show().
 * The first line is a header if its second column contains a common title, such as
 * "total" or "value". In any other table, the titles or the options choose the columns.
 * A line labeled "Total" or the like, or not labeled at all, is a spreadsheet's sum row
 * if its value equals the sum of the other lines.
 * A '/' or ':' within a name separates the parts of a key. It becomes '-' in the counter
 * name, or is dropped if it comes first. */
#ifndef COMMON_IMPORT_TOTALS_TOTALS_FILE_H
#define COMMON_IMPORT_TOTALS_TOTALS_FILE_H
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "common/import/survey.h"
#include "common/text/name.h"

struct totals_file_sum {
    uint64_t amount; /* sum of the lines' totals */
    size_t lines;
    bool
        incomplete; /* some line's total could not be parsed, so `amount` is unreliable */
};

/* Parser state, set up by totals_file_init(). */
struct totals_file {
    struct lines lines;
    struct survey survey;
    bool is_table; /* False if each line has only a name and then a total. */
    size_t name_column, total_column;
    struct csv_row row;
    unsigned header_line; /* line number of the header; 0 if there is none */
    /* sums of all counter rows, and of those since the previous sum row */
    struct totals_file_sum all, subtotal;
};

struct totals_file_row {
    unsigned line;
    char name[NAME_MAX_BYTES + 1]; /* a valid counter name; "" if the row is rejected */
    int64_t total;                 /* from 0 to 2^62 */
    /* the row is the sum of other rows, not a counter; its name may be empty */
    bool is_sum;
    /* the row is a counter, although its name looks like the label of a sum */
    bool named_like_sum;
    char error[200]; /* why the row is rejected, or ""; may quote the file */
};

/* Starts parsing `text`, which must remain valid until parsing ends. Fails if the
 * columns are unclear. Only the options `key` and `value` apply. */
bool totals_file_init(struct totals_file *t, const char *text, size_t len,
                      const struct import_options *options,
                      struct import_refusal *refusal);

/* Parses the next row, skipping the header and what lines_next() skips.
 * Returns false at the end of the file. */
bool totals_file_next(struct totals_file *t, struct totals_file_row *row);

#endif
