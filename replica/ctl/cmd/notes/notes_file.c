#include "replica/ctl/cmd/notes/notes_file.h"

#include <string.h>
#include <strings.h>

#include "common/text/lenient.h"
#include "replica/output/csv.h"

enum { COLUMNS = 4 };

const char note_rows_titles[] = "note,of,value,until";
static const char *const titles[COLUMNS] = {"note", "of", "value", "until"};

/* ---- cells ---- */

/* Where the quotes around a cell end, if it begins with one: behind the second one. *open: there is none. */
static size_t skip_quoted(struct piece line, bool *open)
{
    size_t at = 0;

    *open = false;
    while (at < line.len && line.at[at] == ' ')
        at++;
    if (at == line.len || line.at[at] != '"')
        return 0;
    for (at++; at < line.len; at++)
        if (line.at[at] == '"' && (at + 1 == line.len || line.at[++at] != '"'))
            return at;
    *open = true;
    return line.len;
}

/* Where the cell at the line's beginning ends: at a separator, or at the line's end. */
static size_t cell_end(struct piece line, char separator)
{
    bool open;
    size_t at = skip_quoted(line, &open);
    const char *end =
        at < line.len ? memchr(line.at + at, separator, line.len - at) : NULL;

    return end != NULL ? (size_t)(end - line.at) : line.len;
}

/* True if the text in the last cell's quotes goes on in the next line. */
static bool is_open(struct piece line, char separator)
{
    for (;;) {
        const size_t end = cell_end(line, separator);
        bool open;

        (void)skip_quoted(line, &open);
        if (end == line.len)
            return open;
        line = (struct piece){line.at + end + 1, line.len - end - 1};
    }
}

/* Copy a cell's text behind *to, without the quotes around it and without a spreadsheet's signs for a text. */
static struct piece take_text(struct piece cell, char **to)
{
    struct piece text = {*to, 0};
    char *end = *to;

    cell = piece_trim(cell);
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
        end -= 3; /* ="0301": so a number keeps its first zero. */
        memmove(*to, *to + 2, (size_t)(end - *to));
    }
    text.len = csv_read(*to, (size_t)(end - *to));
    end = *to + text.len;
    *end = '\0';
    *to = end + 1;
    return text;
}

/* The first COLUMNS cells are copied. Returns how many there are up to the last one that has something in it. */
static size_t take_cells(struct piece line, char separator, char *to,
                         struct piece cells[COLUMNS])
{
    size_t count = 0, end = 0;

    for (size_t i = 0; end < line.len || i == 0; i++) {
        struct piece cell;

        line = i == 0 ? line : (struct piece){line.at + end + 1, line.len - end - 1};
        end = cell_end(line, separator);
        cell = (struct piece){line.at, end};
        if (i < COLUMNS)
            cells[i] = take_text(cell, &to);
        if (piece_trim(cell).len > 0)
            count = i + 1;
    }
    return count;
}

/* ---- the whole file ---- */

/* Find the next line with something on it. */
static bool next_line(struct note_rows *r, struct piece *line)
{
    while (r->at < r->end) {
        *line = line_take(&r->at, r->end);
        r->line++;
        if (!line_is_empty(*line) && !line_is_closing(*line))
            return true;
    }
    return false;
}

/* A text in quotes may have several lines. Returns how many more belong to this one, which then has them. */
static unsigned take_more(struct note_rows *r, struct piece *line)
{
    struct note_rows look = *r;
    struct piece all = *line;

    while (all.len <= NOTE_ROW_MAX && look.at < look.end && is_open(all, r->separator)) {
        const struct piece next = line_take(&look.at, look.end);

        all.len = (size_t)(next.at + next.len - all.at);
        look.line++;
    }
    if (all.len > NOTE_ROW_MAX || is_open(all, r->separator))
        return 0;
    *line = all;
    r->at = look.at;
    return look.line - r->line;
}

/* The one that is on the most lines: a value may have another one in it. */
static char find_separator(struct note_rows look)
{
    static const char separators[] = {'\t', ';', ','};
    size_t lines[sizeof separators] = {0}, most = 2;
    struct piece line;

    while (next_line(&look, &line))
        for (size_t i = 0; i < sizeof separators; i++)
            lines[i] += cell_end(line, separators[i]) < line.len;
    for (size_t i = sizeof separators; i-- > 0;)
        if (lines[i] >= lines[most])
            most = i;
    return separators[most];
}

static bool has_digit(struct piece text)
{
    for (size_t i = 0; i < text.len; i++)
        if (text.at[i] >= '0' && text.at[i] <= '9')
            return true;
    return false;
}

/* The first line of a list has titles if it has no number at all, and each key behind it has one. */
static bool has_titles(struct note_rows look)
{
    struct piece line;
    size_t others = 0;

    if (!next_line(&look, &line) || has_digit(line))
        return false;
    while (next_line(&look, &line)) {
        const struct piece key = {line.at, cell_end(line, look.separator)};

        if (piece_trim(key).len > 0 && !has_digit(key))
            return false;
        others++;
    }
    return others > 0;
}

static bool is_titles(struct piece line, char separator)
{
    char text[NOTE_ROW_MAX + COLUMNS];
    struct piece cells[COLUMNS];

    if (line.len > NOTE_ROW_MAX || take_cells(line, separator, text, cells) != COLUMNS)
        return false;
    for (size_t i = 0; i < COLUMNS; i++)
        if (strcasecmp(cells[i].at, titles[i]) != 0)
            return false;
    return true;
}

const char *note_rows_begin(struct note_rows *r, const char *name, const char *text,
                            size_t len)
{
    static const char mark[] = "\xef\xbb\xbf"; /* UTF-8's byte order mark */
    struct note_rows look;
    struct cells cells;
    struct piece line;
    bool shown;

    *r = (struct note_rows){.at = text, .end = text + len, .name = name};
    if (len >= 3 && memcmp(text, mark, 3) == 0)
        r->at += 3;
    r->separator = find_separator(*r);
    look = *r;
    if (!next_line(&look, &line))
        return "there is no line with a note in it";
    shown = line_split_shown(line, &cells);
    look.named = is_titles(line, r->separator);
    if (look.named || (!shown && has_titles(*r))) {
        *r = look;
        r->header_line = r->line;
    }
    return r->named || name != NULL || shown
               ? NULL
               : "the file does not say which notes these are: write their name, such as "
                 "tallyctl notes forward --import FILE";
}

/* ---- rows ---- */

/* What spreadsheets make of a long number: 4,93012E+11, or 301234567.0 */
static bool is_cut(struct piece text)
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

/* "/CF/201": the first part is the note's name, as it is the family for Asterisk. */
static void take_shown(const struct cells *cells, struct note_row *row)
{
    char *to = row->text;
    const char *joint;

    memcpy(to, cells->name.at + 1, cells->name.len - 1);
    to[cells->name.len - 1] = '\0';
    row->name = (struct piece){to, cells->name.len - 1};
    to += cells->name.len;
    joint = memchr(row->name.at, '/', row->name.len);
    if (joint != NULL) {
        row->of =
            (struct piece){joint + 1, row->name.len - 1 - (size_t)(joint - row->name.at)};
        row->name.len -= row->of.len + 1;
        row->text[row->name.len] = '\0';
    }
    memcpy(to, cells->total.at, cells->total.len);
    to[cells->total.len] = '\0';
    row->value = (struct piece){to, cells->total.len};
}

static void take_listed(const struct note_rows *r, struct piece line,
                        struct note_row *row)
{
    const bool alone = cell_end(line, r->separator) == line.len;
    struct piece cell[COLUMNS + 1] = {{"", 0}, {"", 0}, {"", 0}, {"", 0}, {"", 0}};
    /* A list has no column for the name. */
    const struct piece *of = r->named ? &cell[1] : &cell[0];
    const size_t columns = r->named ? COLUMNS : COLUMNS - 1;

    if (take_cells(line, r->separator, row->text, cell) > columns)
        row->wrong = "there are more columns than a note has";
    row->name = r->named ? cell[0] : (struct piece){r->name, strlen(r->name)};
    row->of = of[0];
    row->value = alone && !r->named ? (struct piece){"1", 1} : of[1];
    row->until = of[2];
    if (is_cut(row->of) || is_cut(row->value))
        row->wrong = "a spreadsheet has cut this number: make its column a text there";
}

static bool is_text(const struct piece *text)
{
    return strlen(text->at) == text->len && lenient_is_utf8(text->at);
}

/* Why it is no note, as far as the row tells. */
static const char *refuse(const struct note_rows *r, const struct note_row *row)
{
    if (!is_text(&row->name) || !is_text(&row->of) || !is_text(&row->value) ||
        !is_text(&row->until))
        return "it is not UTF-8: save the file as UTF-8";
    if (row->name.len == 0)
        return "there is no name";
    if (!r->named && row->of.len == 0 && row->name.at == r->name)
        return "there is no key";
    return row->value.len == 0 ? "there is no value" : NULL;
}

static void take_row(struct note_rows *r, struct piece line, struct note_row *row)
{
    struct cells cells;

    row->line = r->line;
    row->name = row->of = row->value = row->until = (struct piece){"", 0};
    row->wrong = NULL;
    if (line.len > NOTE_ROW_MAX) {
        row->wrong = "the line is longer than any note";
    } else if (line_split_shown(line, &cells)) {
        take_shown(&cells, row);
    } else if (r->named || r->name != NULL) {
        r->line += take_more(r, &line);
        if (is_open(line, r->separator))
            row->wrong = "a quotation mark is missing";
        else
            take_listed(r, line, row);
    } else {
        row->wrong = "expected a line as \"database show\" writes it";
    }
    if (row->wrong == NULL)
        row->wrong = refuse(r, row);
}

bool note_rows_next(struct note_rows *r, struct note_row *row)
{
    struct piece line;

    while (next_line(r, &line)) {
        take_row(r, line, row);
        if (r->name == NULL || row->wrong != NULL || strcmp(row->name.at, r->name) == 0)
            return true;
    }
    return false;
}
