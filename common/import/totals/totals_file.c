#include "common/import/totals/totals_file.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "common/request/key_shape.h"
#include "common/text/decimal.h"

enum { EXCERPT_MAX = 40 }; /* maximum bytes of input quoted in an error message */

struct cells {
    struct slice name, total;
    /* `total` contains a separator, so the line seems to have more than two columns */
    bool extra_columns;
    bool is_astdb; /* the line is output of Asterisk's "database show" */
};

/* `why` follows the cell in the message. Returns false. */
static bool reject(struct totals_file_row *row, struct slice cell, const char *why)
{
    const size_t len = text_cut(cell.at, cell.len, EXCERPT_MAX);

    snprintf(row->error, sizeof row->error, "%.*s%s%s%s", (int)len, cell.at,
             len < cell.len ? "..." : "", len > 0 ? " " : "", why);
    row->name[0] = '\0';
    return false;
}

/* ---- lines of a name and a total ---- */

/* Returns the offset of the first unquoted separator, or line.len if there is none. A colon is one
 * only before whitespace or the end of the line, and is otherwise part of a name. */
static size_t find_separator(struct slice line, const char *separators)
{
    bool quoted = false;

    for (size_t i = 0; i < line.len; i++) {
        const struct slice rest = slice_from(line, i + 1);

        quoted ^= line.at[i] == '"';
        if (!quoted && slice_has_any((struct slice){line.at + i, 1}, separators) &&
            (line.at[i] != ':' || rest.len == 0 || slice_span(rest, " \t") > 0))
            return i;
    }
    return line.len;
}

/* Inner quotes are not unescaped, because no valid name or total contains one. */
static struct slice unquote(struct slice cell)
{
    cell = slice_trim(cell);
    if (cell.len >= 2 && cell.at[0] == '"' && cell.at[cell.len - 1] == '"')
        cell = slice_trim((struct slice){cell.at + 1, cell.len - 2});
    return cell;
}

/* Splits at the first separator, or else at the last space. */
static struct cells split_line(struct slice line)
{
    struct cells cells = {.is_astdb = true};
    const struct slice words = slice_trim(line);
    const char *space = memrchr(words.at, ' ', words.len);
    struct slice name = {line.at, find_separator(line, ",;\t:")}, rest;
    /* Unless the line is comma-separated, a comma belongs to the total. */
    const char *separators =
        name.len < line.len && line.at[name.len] == ',' ? ",;\t" : ";\t";

    if (lines_split_astdb(line, &cells.name, &cells.total))
        return cells;
    if (name.len == line.len && space != NULL)
        name.len = (size_t)(space - line.at);
    rest = slice_from(line, name.len + (name.len < line.len));
    /* Spreadsheets write empty cells after the total. */
    while (rest.len > 0 && slice_has_any(slice_from(rest, rest.len - 1), " \t,;"))
        rest.len--;
    name = unquote(name);
    name.len -= name.len > 1 && name.at[name.len - 1] == ':';
    rest = slice_trim(rest);
    return (struct cells){.name = slice_trim(name),
                          .total = unquote(rest),
                          .extra_columns = find_separator(rest, separators) < rest.len};
}

/* ---- names ---- */

/* Derives a valid counter name from arbitrary text: each run of invalid characters
 * becomes one '-', or is dropped at either end. */
static void suggest_name(struct slice p, char name[NAME_MAX_BYTES + 1])
{
    size_t len = 0;

    for (size_t i = 0; i < p.len && len < NAME_MAX_BYTES; i++)
        if (name_valid(p.at + i, 1))
            name[len++] = p.at[i];
        else if (len > 0 && name[len - 1] != '-')
            name[len++] = '-';
    while (len > 0 && name[len - 1] == '-')
        len--;
    name[len] = '\0';
}

static bool convert_name(struct slice p, char name[NAME_MAX_BYTES + 1])
{
    /* An apostrophe keeps a spreadsheet from taking the name for a formula or number. */
    p = slice_from(p, slice_span(p, "/:'") > 0);
    if (p.len == 0 || p.len > NAME_MAX_BYTES ||
        slice_has_any(slice_from(p, p.len - 1), "/:"))
        return false;
    for (size_t i = 0; i < p.len; i++)
        if (p.at[i] == '/' || p.at[i] == ':')
            name[i] = '-';
        else
            name[i] = p.at[i];
    name[p.len] = '\0';
    return name_valid(name, p.len);
}

static bool set_row_name(struct slice p, struct totals_file_row *row)
{
    char suggestion[NAME_MAX_BYTES + 1], why[NAME_MAX_BYTES + 64];

    if (convert_name(p, row->name))
        return true;
    if (p.len == 0)
        return reject(row, p, "the name is missing");
    suggest_name(p, suggestion);
    if (suggestion[0] == '\0' || p.len > NAME_MAX_BYTES)
        return reject(row, p,
                      "is not a valid counter name: use 1 to 64 letters, digits and ._-");
    snprintf(why, sizeof why, "is not a valid counter name: try %s", suggestion);
    return reject(row, p, why);
}

/* ---- totals ---- */

/* Returns true for digits in groups of three, as in 1,234 or 1.234.567. Depending on the
 * locale, such a separator marks thousands or decimals. */
static bool is_grouped(struct slice p)
{
    const size_t first = slice_span(p, SLICE_DIGITS);
    struct slice rest = slice_from(p, first);

    while (slice_span(rest, ",.' ") == 1 &&
           slice_span(slice_from(rest, 1), SLICE_DIGITS) == 3)
        rest = slice_from(rest, 4);
    return first >= 1 && first <= 3 && first < p.len && rest.len == 0;
}

static bool is_all_digits(struct slice p)
{
    return p.len > 0 && slice_span(p, SLICE_DIGITS) == p.len;
}

/* Strips an all-zero fraction, as in 1042,00 or the 1042.000000 that Asterisk's MATH()
 * writes. The integer part may use a different character as its thousands separator, as
 * in 1.042,00. Returns false if there is no such fraction. */
static bool drop_decimals(struct slice *p)
{
    struct slice whole = *p;
    char mark;

    while (whole.len > 0 && whole.at[whole.len - 1] == '0')
        whole.len--;
    if (whole.len < 2 || whole.len == p->len)
        return false;
    mark = whole.at[--whole.len];
    if ((mark != ',' && mark != '.') ||
        !(is_all_digits(whole) ||
          (is_grouped(whole) && memchr(whole.at, mark, whole.len) == NULL)))
        return false;
    *p = whole;
    return true;
}

/* Parses the total cell. Returns false if it is invalid or ambiguous. */
static bool parse_total(const struct cells *cells, int64_t *total)
{
    struct slice p = cells->total;
    char digits[CSV_CELL_MAX];
    size_t len = 0;
    uint64_t number;

    if (p.len > sizeof digits ||
        (!is_all_digits(p) &&
         (cells->extra_columns || is_grouped(p) || !drop_decimals(&p))))
        return false;
    for (size_t i = 0; i < p.len; i++)
        if (is_digit(p.at[i]))
            digits[len++] = p.at[i];
    if (!decimal_parse(digits, len, UINT64_C(1) << 62, &number))
        return false;
    *total = (int64_t)number;
    return true;
}

static bool set_row_total(const struct cells *cells, struct totals_file_row *row)
{
    const struct slice p = cells->total;

    if (parse_total(cells, &row->total))
        return true;
    /* "tickets:1042" is ambiguous: it may be a name and a total, or just a Redis key. */
    if (p.len == 0 && slice_has_any(cells->name, ":"))
        return reject(
            row, cells->name,
            "may be a name without a total: separate name and total with a comma");
    if (p.len == 0)
        return reject(row, p, "the total is missing");
    if (is_grouped(p))
        return reject(
            row, p,
            "is ambiguous (thousands or decimals): write the total with digits only");
    if (cells->extra_columns)
        return reject(row, p, "spans several columns: expected only a name and a total");
    return reject(row, p, "is not a valid total: expected an integer from 0 to 2^62");
}

/* ---- rows ---- */

/* Returns false at the end of the file. */
static bool next_cells(struct totals_file *t, struct cells *cells)
{
    if (!t->is_table) {
        if (!lines_next(&t->lines, &t->row.raw))
            return false;
        *cells = split_line(t->row.raw);
        return true;
    }
    if (!csv_next(&t->lines, t->survey.separator, &t->row))
        return false;
    *cells = (struct cells){.name = csv_cell(&t->row, t->name_column),
                            .total = csv_cell(&t->row, t->total_column),
                            .extra_columns = t->row.used > t->survey.width};
    if (cells->extra_columns)
        cells->total = t->row.raw;
    return true;
}

/* ---- sum rows ---- */

static bool may_be_sum(const struct cells *cells)
{
    return !cells->is_astdb && cells->total.len > 0 &&
           column_titles_is_sum_label(cells->name);
}

static void add_total(struct totals_file_sum *sum, const struct cells *cells)
{
    int64_t total;

    if (parse_total(cells, &total))
        sum->amount += (uint64_t)total;
    else
        sum->incomplete = true;
    sum->lines++;
}

static bool is_sum_of(const struct totals_file_sum *sum, int64_t total)
{
    return sum->lines > 0 && !sum->incomplete && sum->amount == (uint64_t)total;
}

/* Decides whether a row labeled like a sum really is one: it must hold a formula, the sum
 * of all counter rows, or the sum of those since the previous sum row. If that cannot be
 * checked because some total is unreadable, the row is rejected. */
static void classify_sum_row(struct totals_file *t, const struct cells *cells,
                             struct totals_file_row *row)
{
    bool formula = cells->total.at[0] == '=';
    int64_t total = 0;

    row->is_sum =
        formula || (parse_total(cells, &total) &&
                    (is_sum_of(&t->all, total) || is_sum_of(&t->subtotal, total)));
    if (row->is_sum) {
        t->subtotal = (struct totals_file_sum){.lines = 0};
        row->total = total;
        row->error[0] = '\0';
        return;
    }
    row->named_like_sum = row->error[0] == '\0' && t->all.lines > 0 && !t->all.incomplete;
    if (row->error[0] != '\0' || !t->all.incomplete)
        return;
    snprintf(row->error, sizeof row->error,
             "it may be the sum of other lines. If it is a counter, run tallyctl set "
             "%s %" PRId64,
             row->name, total);
    row->name[0] = '\0';
}

/* ---- columns ---- */

static int rank_as_total(const struct survey *s, size_t i)
{
    const struct slice title = csv_cell(&s->header, i);

    if (!column_titles_is_total(title) ||
        (column_titles_has_word(title, "id index nr row") &&
         !column_titles_has_word(title, "count value wert num*")) ||
        !survey_is_most(s->column[i].numbers, (s->column[i].filled + 1) / 2))
        return 0;
    return column_titles_is_sum_label(title) ? 2 : 1;
}

static int rank_as_name(const struct survey *s, size_t i)
{
    if (column_titles_is_one_of(csv_cell(&s->header, i), "counter name key"))
        return 2;
    return s->column[i].filled > 0;
}

/* Unless an option has filled *best, lists the columns of the highest rank but `taken`. */
static void find_best(const struct survey *s,
                      int (*rank_of)(const struct survey *, size_t), size_t taken,
                      struct column_list *best)
{
    for (int rank = 2; rank > 0 && best->count == 0; rank--)
        for (size_t i = 0; i < COLUMNS_NONE && best->count < COLUMN_LIST_MAX; i++)
            if (i != taken && rank_of(s, i) == rank)
                best->at[best->count++] = i;
}

static bool is_plain(const struct survey *s)
{
    for (size_t i = 2; i < s->header.used; i++)
        if (s->column[i].filled > 0)
            return false;
    return s->column[1].numbers > 0 && column_titles_is_total(csv_cell(&s->header, 1));
}

/* Titles such as "Counter" and "Number" also stand over names, which usually come first. */
static bool may_be_swapped(const struct survey *s, size_t name, size_t total)
{
    return total < name && rank_as_name(s, name) < 2 &&
           survey_is_most(s->column[name].numbers, s->column[name].filled);
}

/* Skips the next line if it is a header. In the plain format, that needs a known title. In a table,
 * the titles may be any text, such as "Votes 2026". */
static void skip_header(struct totals_file *t)
{
    const struct lines start = t->lines;
    struct cells cells;

    if (next_cells(t, &cells) && !cells.is_astdb &&
        (t->is_table ? t->row.error == NULL && !key_shape_is_number(cells.name) &&
                           !key_shape_is_number(cells.total)
                     : column_titles_is_total(cells.total)))
        t->header_line = t->lines.number;
    else
        t->lines = start;
}

/* Leaves t->is_table false for the plain format: a name and then a total on each line. */
static bool choose_columns(struct totals_file *t, const struct import_options *options,
                           struct import_refusal *refusal)
{
    const bool has_option = options->key != NULL || options->value != NULL;
    struct column_list name, total;
    struct survey *s = &t->survey;

    survey_table(s, t->lines, options, true);
    refusal->table = s;
    if (!survey_resolve(s, "key-column", options->key, 1, &name, refusal) ||
        !survey_resolve(s, "value-column", options->value, 1, &total, refusal))
        return false;
    find_best(s, rank_as_total, name.at[0], &total);
    t->is_table = has_option || (total.count > 0 && s->header.filled > 1 && !is_plain(s));
    /* Above unknown titles, the supposed headings may be plain lines such as "tickets 42". */
    while (
        t->lines.number + 1 < s->header.line &&
        (t->is_table || (s->header.filled > 1 && column_titles_is_total(s->header.raw))))
        (void)lines_read(&t->lines);
    if (!t->is_table)
        return true;
    find_best(s, rank_as_name, total.at[0], &name);
    if (!has_option && total.count == 1 && name.count == 1 &&
        may_be_swapped(s, name.at[0], total.at[0]))
        total.at[total.count++] = name.at[0];
    if (total.count > 1)
        return survey_ask(refusal, "value-column", "totals", &total);
    if (total.count == 0)
        return import_refuse(refusal, "choose the column of totals with --value-column");
    if (name.count != 1)
        return survey_ask(refusal, "key-column", "names", &name);
    if (name.at[0] == total.at[0])
        return import_refuse(refusal,
                             "one column cannot hold both the names and the totals");
    t->name_column = name.at[0];
    t->total_column = total.at[0];
    return true;
}

/* ---- file ---- */

/* First pass: adds up the totals of all rows that are not labeled like a sum. */
static void sum_all_rows(struct totals_file *t)
{
    const struct lines start = t->lines;
    struct cells cells;

    while (next_cells(t, &cells))
        if (!may_be_sum(&cells))
            add_total(&t->all, &cells);
    t->lines = start;
}

bool totals_file_init(struct totals_file *t, const char *text, size_t len,
                      const struct import_options *options,
                      struct import_refusal *refusal)
{
    *t = (struct totals_file){.lines = lines_of(text, len)};
    if (!choose_columns(t, options, refusal))
        return false;
    skip_header(t);
    sum_all_rows(t);
    return true;
}

bool totals_file_next(struct totals_file *t, struct totals_file_row *row)
{
    struct cells cells;

    if (!next_cells(t, &cells))
        return false;
    *row = (struct totals_file_row){.line = t->lines.number};
    if (t->row.error != NULL)
        snprintf(row->error, sizeof row->error, "%s", t->row.error);
    else if (slice_starts_with(slice_trim(t->row.raw),
                               "Value: ")) /* of "database get" or "query" */
        snprintf(row->error, sizeof row->error,
                 "this Asterisk output does not include the key: use \"database show\"");
    else if (set_row_name(cells.name, row))
        (void)set_row_total(&cells, row);
    if (may_be_sum(&cells))
        classify_sum_row(t, &cells, row);
    else
        add_total(&t->subtotal, &cells);
    return true;
}
