#include "replica/ctl/cmd/notes/notes_file.h"

#include <string.h>
#include <strings.h>

#include "common/text/lenient_conf_lexer.h"
#include "replica/output/csv_escape.h"

enum { COLUMNS = 4 };

const char notes_file_header[] = "note,of,value,until";
static const char *const titles[COLUMNS] = {"note", "of", "value", "until"};

/* ---- cells ---- */

/* Skips the quoted string at the start of `line`, and returns the offset from which to
 * search for a separator: 0 if the cell is not quoted. Sets *unclosed if the closing
 * quote is missing. */
static size_t skip_quoted(struct slice line, bool *unclosed)
{
    size_t at = 0;

    *unclosed = false;
    while (at < line.len && line.at[at] == ' ')
        at++;
    if (at == line.len || line.at[at] != '"')
        return 0;
    for (at++; at < line.len; at++)
        if (line.at[at] == '"' && (at + 1 == line.len || line.at[++at] != '"'))
            return at;
    *unclosed = true;
    return line.len;
}

/* Returns the length of the first cell of `line`, which ends at a separator or at the end
 * of the line. */
static size_t cell_end(struct slice line, char separator)
{
    bool unclosed;
    size_t at = skip_quoted(line, &unclosed);
    const char *end =
        at < line.len ? memchr(line.at + at, separator, line.len - at) : NULL;

    return end != NULL ? (size_t)(end - line.at) : line.len;
}

/* Returns true if the last cell has an opening quote but no closing one, so that it
 * continues on the next line. */
static bool has_unclosed_quote(struct slice line, char separator)
{
    for (;;) {
        const size_t end = cell_end(line, separator);
        bool unclosed;

        (void)skip_quoted(line, &unclosed);
        if (end == line.len)
            return unclosed;
        line = (struct slice){line.at + end + 1, line.len - end - 1};
    }
}

/* Copies a cell's text to *to, NUL-terminated, and advances *to. Removes CSV quoting, and
 * the markers that make a spreadsheet treat the cell as text. */
static struct slice copy_cell(struct slice cell, char **to)
{
    struct slice text = {*to, 0};
    char *end = *to;

    cell = cells_trim(cell);
    if (cell.len >= 2 && cell.at[0] == '"' && cell.at[cell.len - 1] == '"') {
        for (size_t i = 1; i < cell.len - 1; i++) {
            *end++ = cell.at[i];
            i += cell.at[i] == '"' && cell.at[i + 1] == '"' && i + 1 < cell.len - 1;
        }
    } else if (cell.len > 0) {
        memcpy(end, cell.at, cell.len);
        end += cell.len;
    }
    if (end - *to >= 3 && memcmp(*to, "=\"", 2) == 0 && end[-1] == '"') {
        /* Unwrap ="0301", the spreadsheet idiom that preserves a leading zero. */
        end -= 3;
        memmove(*to, *to + 2, (size_t)(end - *to));
    }
    text.len = csv_unescape(*to, (size_t)(end - *to));
    end = *to + text.len;
    *end = '\0';
    *to = end + 1;
    return text;
}

/* Splits `line`, copying the first COLUMNS cells into the buffer `to`. Returns the number
 * of cells, not counting trailing empty ones. */
static size_t split_cells(struct slice line, char separator, char *to,
                          struct slice cells[COLUMNS])
{
    size_t count = 0, end = 0;

    for (size_t i = 0; end < line.len || i == 0; i++) {
        struct slice cell;

        line = i == 0 ? line : (struct slice){line.at + end + 1, line.len - end - 1};
        end = cell_end(line, separator);
        cell = (struct slice){line.at, end};
        if (i < COLUMNS)
            cells[i] = copy_cell(cell, &to);
        if (cells_trim(cell).len > 0)
            count = i + 1;
    }
    return count;
}

/* ---- format detection ---- */

/* Advances to the next line that is neither empty nor the "N results found." footer of
 * Asterisk's "database show". Returns false at the end of the file. */
static bool next_line(struct notes_file *r, struct slice *line)
{
    while (r->at < r->end) {
        *line = cells_next_line(&r->at, r->end);
        r->line++;
        if (!cells_line_is_empty(*line) && !cells_line_is_footer(*line))
            return true;
    }
    return false;
}

/* If a quoted cell spans several lines, extends *line to cover them. Returns the number
 * of lines added: 0 if the quote is never closed or the row would be too long. */
static unsigned join_quoted_lines(struct notes_file *r, struct slice *line)
{
    struct notes_file ahead = *r;
    struct slice all = *line;

    while (all.len <= NOTES_FILE_ROW_MAX && ahead.at < ahead.end &&
           has_unclosed_quote(all, r->separator)) {
        const struct slice next = cells_next_line(&ahead.at, ahead.end);

        all.len = (size_t)(next.at + next.len - all.at);
        ahead.line++;
    }
    if (all.len > NOTES_FILE_ROW_MAX || has_unclosed_quote(all, r->separator))
        return 0;
    *line = all;
    r->at = ahead.at;
    return ahead.line - r->line;
}

/* Returns the separator that occurs on the most lines, since values may contain the other
 * candidates. */
static char detect_separator(struct notes_file ahead)
{
    static const char separators[] = {'\t', ';', ','};
    size_t lines[sizeof separators] = {0}, best = 2;
    struct slice line;

    while (next_line(&ahead, &line))
        for (size_t i = 0; i < sizeof separators; i++)
            lines[i] += cell_end(line, separators[i]) < line.len;
    for (size_t i = sizeof separators; i-- > 0;)
        if (lines[i] >= lines[best])
            best = i;
    return separators[best];
}

static bool has_digit(struct slice text)
{
    for (size_t i = 0; i < text.len; i++)
        if (text.at[i] >= '0' && text.at[i] <= '9')
            return true;
    return false;
}

/* Guesses whether a key/value list starts with a header: true if the first line has no
 * digit, while every key below it has one. */
static bool list_has_header(struct notes_file ahead)
{
    struct slice line;
    size_t others = 0;

    if (!next_line(&ahead, &line) || has_digit(line))
        return false;
    while (next_line(&ahead, &line)) {
        const struct slice key = {line.at, cell_end(line, ahead.separator)};

        if (cells_trim(key).len > 0 && !has_digit(key))
            return false;
        others++;
    }
    return others > 0;
}

static bool is_export_header(struct slice line, char separator)
{
    char text[NOTES_FILE_ROW_MAX + COLUMNS];
    struct slice cells[COLUMNS];

    if (line.len > NOTES_FILE_ROW_MAX ||
        split_cells(line, separator, text, cells) != COLUMNS)
        return false;
    for (size_t i = 0; i < COLUMNS; i++)
        if (strcasecmp(cells[i].at, titles[i]) != 0)
            return false;
    return true;
}

const char *notes_file_init(struct notes_file *r, const char *name, const char *text,
                            size_t len)
{
    static const char bom[] = "\xef\xbb\xbf"; /* UTF-8 byte order mark */
    struct notes_file ahead;
    struct cells cells;
    struct slice line;
    bool is_astdb;

    *r = (struct notes_file){.at = text, .end = text + len, .name = name};
    if (len >= 3 && memcmp(text, bom, 3) == 0)
        r->at += 3;
    r->separator = detect_separator(*r);
    ahead = *r;
    if (!next_line(&ahead, &line))
        return "the file contains no notes";
    is_astdb = cells_split_astdb(line, &cells);
    ahead.has_name_column = is_export_header(line, r->separator);
    if (ahead.has_name_column || (!is_astdb && list_has_header(*r))) {
        *r = ahead;
        r->header_line = r->line;
    }
    return r->has_name_column || name != NULL || is_astdb
               ? NULL
               : "the file does not name the note: give its name, as in tallyctl "
                 "notes forward --import FILE";
}

/* ---- rows ---- */

/* Returns true if a spreadsheet has converted a long number to floating point, as in
 * 4,93012E+11 or 301234567.0. */
static bool is_mangled_number(struct slice text)
{
    const size_t digits = strspn(text.at, "0123456789");
    const char *e = memchr(text.at, 'E', text.len);

    if (digits >= 6 && text.len == digits + 2 &&
        (strcmp(text.at + digits, ".0") == 0 || strcmp(text.at + digits, ",0") == 0))
        return true;
    return e != NULL && text.len >= 6 && e[1] == '+' &&
           (text.at[1] == ',' || text.at[1] == '.') &&
           strspn(text.at, "0123456789,.E+") == text.len;
}

/* Parses a line of "database show". In "/CF/201", the first component (Asterisk's family)
 * is the note's name and the rest is its key. */
static void parse_astdb_row(const struct cells *cells, struct notes_file_row *row)
{
    char *to = row->text;
    const char *slash;

    memcpy(to, cells->name.at + 1, cells->name.len - 1);
    to[cells->name.len - 1] = '\0';
    row->name = (struct slice){to, cells->name.len - 1};
    to += cells->name.len;
    slash = memchr(row->name.at, '/', row->name.len);
    if (slash != NULL) {
        row->of =
            (struct slice){slash + 1, row->name.len - 1 - (size_t)(slash - row->name.at)};
        row->name.len -= row->of.len + 1;
        row->text[row->name.len] = '\0';
    }
    memcpy(to, cells->total.at, cells->total.len);
    to[cells->total.len] = '\0';
    row->value = (struct slice){to, cells->total.len};
}

static void parse_csv_row(const struct notes_file *r, struct slice line,
                          struct notes_file_row *row)
{
    const bool key_only = cell_end(line, r->separator) == line.len;
    struct slice cell[COLUMNS + 1] = {{"", 0}, {"", 0}, {"", 0}, {"", 0}, {"", 0}};
    /* A key/value list has no name column, so the key comes first. */
    const struct slice *of = r->has_name_column ? &cell[1] : &cell[0];
    const size_t columns = r->has_name_column ? COLUMNS : COLUMNS - 1;

    if (split_cells(line, r->separator, row->text, cell) > columns)
        row->error = "too many columns";
    row->name = r->has_name_column ? cell[0] : (struct slice){r->name, strlen(r->name)};
    row->of = of[0];
    row->value = key_only && !r->has_name_column ? (struct slice){"1", 1} : of[1];
    row->until = of[2];
    if (is_mangled_number(row->of) || is_mangled_number(row->value))
        row->error = "a spreadsheet has truncated this number: format its column as text";
}

static bool is_valid_utf8(const struct slice *text)
{
    return strlen(text->at) == text->len && lenient_is_utf8(text->at);
}

/* Returns why the row is not a valid note, or NULL if these basic checks pass. */
static const char *validate_row(const struct notes_file *r,
                                const struct notes_file_row *row)
{
    if (!is_valid_utf8(&row->name) || !is_valid_utf8(&row->of) ||
        !is_valid_utf8(&row->value) || !is_valid_utf8(&row->until))
        return "it is not UTF-8: save the file as UTF-8";
    if (row->name.len == 0)
        return "there is no name";
    if (!r->has_name_column && row->of.len == 0 && row->name.at == r->name)
        return "there is no key";
    return row->value.len == 0 ? "there is no value" : NULL;
}

static void parse_row(struct notes_file *r, struct slice line, struct notes_file_row *row)
{
    struct cells cells;

    row->line = r->line;
    row->name = row->of = row->value = row->until = (struct slice){"", 0};
    row->error = NULL;
    if (line.len > NOTES_FILE_ROW_MAX) {
        row->error = "the line is too long";
    } else if (cells_split_astdb(line, &cells)) {
        parse_astdb_row(&cells, row);
    } else if (r->has_name_column || r->name != NULL) {
        r->line += join_quoted_lines(r, &line);
        if (has_unclosed_quote(line, r->separator))
            row->error = "a quotation mark is missing";
        else
            parse_csv_row(r, line, row);
    } else {
        row->error = "expected a line in the format of \"database show\"";
    }
    if (row->error == NULL)
        row->error = validate_row(r, row);
}

bool notes_file_next(struct notes_file *r, struct notes_file_row *row)
{
    struct slice line;

    while (next_line(r, &line)) {
        parse_row(r, line, row);
        if (r->name == NULL || row->error != NULL || strcmp(row->name.at, r->name) == 0)
            return true;
    }
    return false;
}
