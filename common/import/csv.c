#include "common/import/csv.h"

#include <string.h>

#include "common/agi/dialplan_arguments.h"
#include "common/base/minmax.h"
#include "common/text/csv_escape.h"

/* Measures the cell at the start of `text`, which ends at a separator or at the end of a
 * line. Returns false if its closing quote is missing. */
static bool measure_cell(struct slice text, char separator, size_t *len)
{
    size_t at = slice_span(text, " "), closed;
    bool open = at < text.len && text.at[at] == '"';

    for (at += open; open && at < text.len; at++)
        if (text.at[at] == '"') {
            open = at + 1 < text.len && text.at[at + 1] == '"';
            at += open;
        }
    closed = at;
    while (at < text.len && text.at[at] != separator && text.at[at] != '\n' &&
           text.at[at] != '\r')
        at++;
    *len = at;
    /* A stray quote must not swallow the lines up to the next opening quote. */
    return !open && (closed == 0 ||
                     slice_trim((struct slice){text.at + closed, at - closed}).len == 0 ||
                     !slice_has_any((struct slice){text.at, closed}, "\r\n"));
}

/* Appends a cell to the row, and its text to *to. Removes the quotes, and the markers
 * that make a spreadsheet treat the cell as text. */
static void add_cell(struct csv_row *row, struct slice cell, char **to)
{
    const bool quoted =
        cell.len >= 2 && cell.at[0] == '"' && cell.at[cell.len - 1] == '"';
    char *text = *to;
    size_t len = 0;

    for (size_t i = quoted; i < cell.len - quoted; i++) {
        text[len++] = cell.at[i];
        i += quoted && cell.at[i] == '"' && cell.at[i + 1] == '"';
    }
    if (len >= 3 && memcmp(text, "=\"", 2) == 0 && text[len - 1] == '"') {
        /* Unwrap ="0301", the spreadsheet idiom that preserves a leading zero. */
        len -= 3;
        memmove(text, text + 2, len);
    }
    len = csv_unescape(text, len);
    text[len] = '\0';
    *to += len + 1;
    row->quoted[row->count] = quoted;
    row->cell[row->count++] = (struct slice){text, len};
    if (len > 0) {
        row->used = row->count;
        row->filled++;
    }
}

/* Strips the same whitespace as from an argument of AGI(), including no-break spaces.
 * Otherwise no call could name such a key. */
static struct slice trim_cell(struct slice cell)
{
    const struct agi_text trimmed = argument_trim((struct agi_text){cell.at, cell.len});

    return (struct slice){trimmed.at, trimmed.len};
}

/* Splits the row that starts with the line row->raw, and extends row->raw to all of its
 * lines. Returns NULL on success, or an error message. */
static const char *split_row(struct csv_row *row, const char *end, char separator)
{
    const struct slice text = {row->raw.at,
                               min_u64((size_t)(end - row->raw.at), CSV_ROW_MAX + 1)};
    char *to = row->text;
    size_t at = 0, len;

    if (row->raw.len > CSV_ROW_MAX)
        return "the line is too long";
    for (;; at += len + 1) {
        struct slice cell;

        if (!measure_cell(slice_from(text, at), separator, &len) ||
            at + len > CSV_ROW_MAX)
            return "a quotation mark is missing";
        cell = trim_cell((struct slice){text.at + at, len});
        if (row->count < CSV_COLUMNS_MAX)
            add_cell(row, cell, &to);
        else if (cell.len > 0)
            return "too many columns";
        if (at + len == text.len || text.at[at + len] != separator)
            break;
    }
    row->raw.len = at + len;
    return NULL;
}

bool csv_next(struct lines *lines, char separator, struct csv_row *row)
{
    while (lines_next(lines, &row->raw)) {
        row->line = lines->number;
        row->count = row->used = row->filled = 0;
        row->error = split_row(row, lines->end, separator);
        if (row->error != NULL) {
            row->count = row->used = row->filled = 0;
            return true;
        }
        lines_skip_to(lines, row->raw.at + row->raw.len);
        if (row->filled > 0)
            return true;
    }
    return false;
}

struct slice csv_cell(const struct csv_row *row, size_t column)
{
    return column < row->count ? row->cell[column] : (struct slice){"", 0};
}
