#include "common/import/csv.h"

#include <string.h>

#include "common/agi/dialplan_arguments.h"
#include "common/request/key_shape.h"
#include "common/text/csv_escape.h"
#include "common/text/name.h"

enum {
    /* A quoted cell may be this long before it is suspected of hiding rows. */
    TRUSTED_CELL_BYTES = 4096,
    /* What is copied of a cell before its escapes are decoded and it is cut. */
    ESCAPED_CELL_MAX = CSV_CELL_SIZE,
};

bool csv_hides_rows(struct slice cell, char separator)
{
    struct lines lines = lines_of(cell.at, cell.len);
    size_t rows = 0, others = 0;
    struct slice line;

    lines_skip_to(&lines, cell.at);
    while (lines_next(&lines, &line)) {
        const size_t at = slice_find(line, (char[]){separator, '\0'});

        /* In prose, a comma ends the line, or a space follows it. */
        if (at < line.len && ((at + 1 < line.len && line.at[at + 1] != ' ') ||
                              key_shape_is_phone((struct slice){line.at, at})))
            rows++;
        else
            others++;
    }
    return rows > 0 && rows >= others;
}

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
    if (open || closed == 0 || !slice_has_any((struct slice){text.at, closed}, "\r\n"))
        return !open;
    /* A stray quote must not swallow the lines up to the next one. */
    return slice_trim((struct slice){text.at + closed, at - closed}).len == 0 &&
           (closed <= TRUSTED_CELL_BYTES ||
            !csv_hides_rows((struct slice){text.at, closed}, separator));
}

/* Copies a cell without its quotes, and without line breaks at its ends. */
static size_t unquote(struct slice cell, bool quoted, char text[ESCAPED_CELL_MAX + 1])
{
    size_t len = 0;

    for (size_t i = quoted; i < cell.len - quoted && len < ESCAPED_CELL_MAX; i++) {
        if (cell.at[i] != '\n' && cell.at[i] != '\r' && cell.at[i] != '\v')
            text[len++] = cell.at[i];
        else if (len > 0 && text[len - 1] != '\n')
            text[len++] = '\n';
        i += quoted && cell.at[i] == '"' && cell.at[i + 1] == '"';
    }
    return len - (len > 0 && text[len - 1] == '\n');
}

/* Appends a cell to the row, and its text to *to. Removes the quotes, and the markers
 * that make a spreadsheet treat the cell as text. */
static void add_cell(struct csv_row *row, struct slice cell, char **to)
{
    const bool quoted =
        cell.len >= 2 && cell.at[0] == '"' && cell.at[cell.len - 1] == '"';
    char *text = *to;
    size_t len = unquote(cell, quoted, text);

    if (len >= 3 && memcmp(text, "=\"", 2) == 0 && text[len - 1] == '"') {
        /* Unwrap ="0301", the spreadsheet idiom that preserves a leading zero. */
        len -= 3;
        memmove(text, text + 2, len);
    }
    len = csv_unescape(text, len);
    if (len >
        CSV_CELL_MAX) /* It stays valid UTF-8, so that its length is what is reported. */
        len = text_cut(text, len, CSV_CELL_MAX);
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
 * lines, or up to a cell that is malformed. Returns NULL on success, or an error message. */
static const char *split_row(struct csv_row *row, const char *end, char separator)
{
    const struct slice text = {row->raw.at, (size_t)(end - row->raw.at)};
    const char *error = NULL;
    char *to = row->text;
    size_t at = 0, len;

    for (;; at += len + 1) {
        if (!measure_cell(slice_from(text, at), separator, &len)) {
            struct lines rest = lines_of(text.at + at, text.len - at);
            const struct slice line = lines_read(&rest);

            row->raw.len = (size_t)(line.at + line.len - text.at);
            return "a quotation mark is missing";
        }
        if ((size_t)(to - row->text) + ESCAPED_CELL_MAX >= sizeof row->text)
            error =
                "the line is too long: the limit is about 30 KiB, counting at most 520 bytes of each cell";
        else if (row->count < CSV_COLUMNS_MAX)
            add_cell(row, trim_cell((struct slice){text.at + at, len}), &to);
        if (at + len == text.len || text.at[at + len] != separator)
            break;
        if (row->first_doubtful > row->count && at + len + 1 < text.len &&
            text.at[at + len + 1] == ' ')
            row->first_doubtful = row->count - 1;
    }
    row->raw.len = at + len;
    return error;
}

bool csv_next(struct lines *lines, char separator, struct csv_row *row)
{
    while (lines_next(lines, &row->raw)) {
        row->line = lines->number;
        row->count = row->used = row->filled = 0;
        row->first_doubtful = SIZE_MAX;
        row->error = split_row(row, lines->end, separator);
        lines_skip_to(lines, row->raw.at + row->raw.len);
        if (row->error != NULL)
            row->count = row->used = row->filled = 0;
        if (row->error != NULL || row->filled > 0)
            return true;
    }
    return false;
}

void csv_to_spaces(struct csv_row *row, struct slice cell, const char *which)
{
    for (size_t at; (at = slice_find(cell, which)) < cell.len;
         cell = slice_from(cell, at))
        row->text[cell.at + at - row->text] = ' ';
}

struct slice csv_cell(const struct csv_row *row, size_t column)
{
    return column < row->count ? row->cell[column] : (struct slice){"", 0};
}

struct slice csv_first_text(const struct csv_row *row)
{
    size_t i = 0;

    while (row->cell[i].len == 0)
        i++;
    return row->cell[i];
}
