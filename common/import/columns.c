#include "common/import/columns.h"

#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "common/base/minmax.h"
#include "common/import/column_titles.h"
#include "common/import/datetime.h"
#include "common/request/key_shape.h"
#include "common/text/name.h"

enum {
    HEADINGS_MAX = 20,     /* rows above the header */
    MESSAGE_ROWS_MAX = 10, /* a longer file is not taken for an error message */
};

/* How many cells of a column are of each kind. */
struct column {
    enum column_title title;
    size_t filled, with_digit, numbers, phones, names, paths, dates, comments;
    size_t repeats;          /* cells that equal the one above */
    size_t like_first;       /* later cells that equal the first one */
    size_t ordinals;         /* cells that hold their row number */
    unsigned last_digitless; /* line of the last cell that has text but no digit */
};

struct survey {
    struct columns *out;
    const struct columns_options *options;
    char *error;
    struct lines data;     /* positioned before the first data row */
    struct csv_row header; /* has no cells if there is no header */
    struct column column[CSV_COLUMNS_MAX + 2];
    size_t first; /* the first column that is not empty */
    /* first line on which the third column from there has a time in the future, or 0 */
    unsigned future_line;
    struct csv_row key_parts; /* --key-column, split at its commas */
};

__attribute__((format(printf, 2, 3))) static bool refuse(const struct survey *s,
                                                         const char *format, ...)
{
    va_list args;

    va_start(args, format);
    vsnprintf(s->error, COLUMNS_ERROR_SIZE, format, args);
    va_end(args);
    return false;
}

static bool is_most(size_t part, size_t all)
{
    return part > 0 && 2 * part >= all;
}

static bool is_description(const struct column *column)
{
    return column->title == TITLE_DESCRIPTION || column->title == TITLE_REMARK;
}

/* ---- separator ---- */

static const char separators[] = "|\t;,"; /* in order of preference */

/* Finds the first occurrence of each separator outside quoted cells, or line.len. */
static void find_separators(struct slice line, size_t offset[sizeof separators])
{
    bool quoted = false, may_open = true;

    for (size_t i = 0; i < sizeof separators; i++)
        offset[i] = line.len;
    for (size_t at = 0; at < line.len; at++) {
        const char c = line.at[at], *found = memchr(separators, c, sizeof separators - 1);

        if (c == '"' && (quoted || may_open))
            quoted = !quoted;
        else if (!quoted && found != NULL && offset[found - separators] == line.len)
            offset[found - separators] = at;
        if (!quoted && c != ' ' && c != '"')
            may_open = found != NULL;
    }
}

/* Returns the separator that occurs on the most lines, since values may contain the
 * others. In a tie, it is the one that follows a phone number or an AstDB path. */
static char detect_separator(struct lines lines)
{
    size_t count[sizeof separators] = {0}, after_key[sizeof separators] = {0}, best = 1;
    struct slice line;

    while (lines_next(&lines, &line)) {
        size_t offset[sizeof separators];
        const size_t nearest = slice_find(line, separators);
        const bool is_key =
            line.at[0] == '/' || key_shape_is_phone((struct slice){line.at, nearest});

        if (line.at[0] == '#' ||
            (line.at[0] == ';' && !slice_has_any(slice_from(line, 1), ";")))
            continue; /* It may be a comment. */
        find_separators(line, offset);
        for (size_t i = 0; i < sizeof separators - 1; i++) {
            const bool follows_key = is_key && offset[i] == nearest;

            /* A bar is more often part of a key or value than the other separators. */
            if (offset[i] == line.len ||
                (i == 0 && !follows_key && slice_has_any(line, separators + 1)))
                continue;
            count[i]++;
            after_key[i] += follows_key;
        }
    }
    if (lines.separator != '\0')
        return lines.separator;
    for (size_t i = 0; i < sizeof separators - 1; i++)
        if (count[i] > count[best] ||
            (count[i] == count[best] && after_key[i] > after_key[best]))
            best = i;
    if (count[best] == 0)
        return ',';
    return separators[best];
}

/* ---- rows ---- */

bool columns_is_comment(const struct columns *columns, const struct csv_row *row)
{
    const struct slice line = slice_trim(row->raw), first = csv_cell(row, 0);

    if (line.at[0] == ';')
        return columns->separator != ';';
    if (row->line == columns->header_line || first.len < 2 ||
        key_shape_is_error_value(first) ||
        (line.at[0] != '#' && !slice_starts_with(line, "//")))
        return false;
    /* A short number is a feature code; a long one has been commented out. */
    if (key_shape_is_number(first))
        return key_shape_is_phone(first);
    return columns->phones || slice_has_any(first, " ");
}

static bool next_row(const struct survey *s, struct lines *lines, struct csv_row *row)
{
    while (csv_next(lines, s->out->separator, row))
        if (row->error == NULL && !columns_is_comment(s->out, row))
            return true;
    return false;
}

static struct slice first_text(const struct csv_row *row)
{
    size_t i = 0;

    while (row->cell[i].len == 0)
        i++;
    return row->cell[i];
}

static void count_cell(struct column *column, struct slice cell, unsigned line)
{
    const bool has_digit = slice_has_any(cell, SLICE_DIGITS);
    const char *comment = memmem(cell.at, cell.len, " #", 2);

    column->comments += cell.at[0] == '#' || slice_starts_with(cell, "//");
    if (comment != NULL && comment > cell.at)
        cell.len = (size_t)(comment - cell.at);
    column->filled++;
    column->with_digit += has_digit;
    if (!has_digit)
        column->last_digitless = line;
    if (has_digit && key_shape_is_number(cell)) {
        column->numbers++;
        column->ordinals += strtoul(cell.at, NULL, 10) == column->filled;
        column->phones += key_shape_is_phone(cell);
        return;
    }
    column->names += key_shape_is_name(cell);
    column->dates += key_shape_is_date(cell);
    column->paths += cell.at[0] == '/';
}

/* Collects the statistics of all data rows. */
static void survey_rows(struct survey *s)
{
    size_t widths[CSV_COLUMNS_MAX + 1] = {0}, usual = 0;
    struct lines lines = s->data;
    struct csv_row rows[2], *row = rows, first;

    memset(s->column, 0, sizeof s->column);
    s->out->rows = rows[1].count = 0;
    if (!next_row(s, &lines, &first))
        first.count = 0;
    lines = s->data;
    while (next_row(s, &lines, row)) {
        struct csv_row *above = &rows[++s->out->rows % 2];

        widths[row->count]++;
        for (size_t i = 0; i < row->used; i++) {
            if (row->cell[i].len == 0)
                continue;
            count_cell(&s->column[i], row->cell[i], row->line);
            s->column[i].repeats += slice_equals(row->cell[i], csv_cell(above, i).at);
            s->column[i].like_first +=
                s->out->rows > 1 && slice_equals(row->cell[i], csv_cell(&first, i).at);
        }
        row = above;
    }
    for (size_t i = 0; i <= CSV_COLUMNS_MAX; i++)
        if (widths[i] > widths[usual])
            usual = i;
    for (size_t i = 0; i < s->header.count; i++)
        s->column[i].title = column_titles_classify(s->header.cell[i]);
    for (s->first = 0; s->first + 1 < CSV_COLUMNS_MAX; s->first++)
        if (s->column[s->first].filled > 0 || s->column[s->first].title != TITLE_UNKNOWN)
            break;
    s->out->width = s->header.filled >= 2 ? s->header.count : usual;
    if (s->header.filled < 2 && s->out->width < s->first + 2)
        s->out->width = s->first + 2;
}

/* Returns true for an error message or a sentence. */
static bool is_message(struct slice text)
{
    static const char error_words[] =
        "bad cannot denied error exceeded expired failed failure fehler forbidden found "
        "invalid limit maintenance moved not please refused requests required timed "
        "timeout unable unauthorized unavailable upstream";
    size_t words = 1, last = 0;

    for (size_t i = 1; i < text.len; i++)
        if (text.at[i - 1] == ' ' && text.at[i] != ' ') {
            words++;
            last = i;
        }
    if (words == 1)
        return text.len > 0 && text.at[0] >= 'A' && text.at[0] <= 'Z' &&
               !slice_has_any(text, SLICE_DIGITS "-_") &&
               column_titles_has_word(text, "error forbidden unauthorized");
    return words >= 6 || column_titles_has_word(text, error_words) ||
           (slice_span(slice_from(text, text.len - 1), ".!") > 0 && text.at[last] >= 'a');
}

/* A download that failed, or a command that printed an error, yields a few lines of prose
 * without any number. */
static bool check_not_message(const struct survey *s, struct lines lines)
{
    struct csv_row row;

    if (s->out->rows > MESSAGE_ROWS_MAX || s->header.filled >= 3)
        return true;
    for (size_t i = 0; i < s->out->width; i++)
        if (s->column[i].numbers > 0)
            return true;
    while (next_row(s, &lines, &row)) {
        /* In prose, a space follows each comma. */
        const bool prose =
            row.count == 1 || (slice_has_any(row.cell[0], " ") &&
                               memmem(row.raw.at, row.raw.len, ", ", 2) != NULL);

        if (prose && !row.quoted[0] && is_message(slice_trim(row.raw)))
            return refuse(s,
                          "line %u looks like a message, not a key: \"%.*s\". If it is a "
                          "key, put it in quotes",
                          row.line, (int)text_cut(row.raw.at, row.raw.len, 100),
                          row.raw.at);
    }
    return true;
}

/* ---- header ---- */

static size_t find_title(const struct csv_row *row, const char *title)
{
    for (size_t i = 0; title != NULL && i < row->count; i++)
        if (slice_equals(row->cell[i], title))
            return i;
    return COLUMNS_NONE;
}

/* Returns the column that an option selects by number, or COLUMNS_NONE. */
static size_t parse_column_number(const char *option)
{
    const size_t len = option != NULL ? strlen(option) : 0;
    const bool is_number = len > 0 && len <= 3 && strspn(option, SLICE_DIGITS) == len;
    const unsigned long number = is_number ? strtoul(option, NULL, 10) : 0;

    return number >= 1 && number <= CSV_COLUMNS_MAX ? number - 1 : COLUMNS_NONE;
}

static bool is_export_header(const struct csv_row *row)
{
    return find_title(row, "note") != COLUMNS_NONE &&
           find_title(row, "of") != COLUMNS_NONE &&
           find_title(row, "value") != COLUMNS_NONE;
}

static bool has_number(const struct csv_row *row)
{
    for (size_t i = 0; i < row->used; i++)
        if (key_shape_is_number(row->cell[i]))
            return true;
    return false;
}

/* A row is a header if an option names one of its cells, if it announces a column of
 * numbers, or if it consists of known titles and is wider than the rows above it, which
 * have up to `cells_above` cells. */
static bool has_titles(const struct survey *s, const struct csv_row *row,
                       size_t cells_above)
{
    size_t known = 0;

    if (is_export_header(row) || find_title(row, s->options->key) != COLUMNS_NONE ||
        (s->key_parts.count > 1 &&
         find_title(row, s->key_parts.cell[0].at) != COLUMNS_NONE) ||
        find_title(row, s->options->value) != COLUMNS_NONE)
        return true;
    for (size_t i = 0; i < row->used; i++) {
        const enum column_title title = column_titles_classify(row->cell[i]);

        if (title == TITLE_NUMBER &&
            is_most(s->column[i].numbers, s->column[i].filled / 2) &&
            s->column[i].numbers > 0 &&
            (row->filled > 1 || !slice_has_any(row->cell[i], SLICE_DIGITS)))
            return true;
        known += title != TITLE_UNKNOWN && !slice_has_any(row->cell[i], SLICE_DIGITS "@");
    }
    if (row->filled == 1)
        return cells_above == 0 && known == 1 &&
               !slice_has_any(first_text(row), " -_/@.");
    return known == row->filled && cells_above < known;
}

static void set_header(struct survey *s, struct lines before)
{
    (void)next_row(s, &before, &s->header);
    s->out->header_line = s->header.line;
    s->out->header = s->header.raw;
    s->out->data_line = before.number + 1;
    s->data = before;
}

/* Looks for known titles above the first number. A heading may contain such words too,
 * so a row of several titles is preferred, and otherwise the last one. */
static void find_titled_header(struct survey *s)
{
    size_t cells_above = 0;
    struct lines lines = s->data, before = lines;
    struct csv_row row;

    for (size_t i = 0; i <= HEADINGS_MAX && next_row(s, &lines, &row); i++) {
        const struct slice label = first_text(&row);

        if ((has_number(&row) && label.at[label.len - 1] != ':') ||
            key_shape_is_error_value(label))
            return;
        if (has_titles(s, &row, cells_above)) {
            set_header(s, before);
            if (row.filled > 1 || !slice_has_any(label, " "))
                return;
        }
        cells_above = max_u64(cells_above, row.filled);
        before = lines;
    }
}

/* Returns true for a row of text, such as "Blocked since 2026", that is not a key. */
static bool is_heading(const struct survey *s, const struct csv_row *row)
{
    const struct slice text = first_text(row);

    return row->filled == 1 && s->options->key == NULL && !row->quoted[0] &&
           key_shape_is_name(text) && key_shape_check(text) == NULL &&
           !key_shape_is_number((struct slice){text.at, slice_find(text, "#")});
}

/* Skips the headings above a list of numbers. Above keys that all contain a digit, a row
 * without any is their header, whatever its language. */
static void find_untitled_header(struct survey *s)
{
    const size_t chosen = parse_column_number(csv_cell(&s->key_parts, 0).at);
    const struct column *keys = &s->column[chosen != COLUMNS_NONE ? chosen : s->first];
    struct lines lines = s->data, before = lines;
    struct csv_row row;

    for (size_t i = 0; i <= HEADINGS_MAX && next_row(s, &lines, &row); i++) {
        /* The prefixes * and +* have no digit. A line of just one star may be decoration. */
        if (key_shape_is_error_value(first_text(&row)) ||
            (key_shape_of(first_text(&row), 0) == KEY_SHAPE_PREFIX &&
             slice_trim(row.raw).len > 1))
            return;
        if (!slice_has_any(row.raw, SLICE_DIGITS) && keys->with_digit > 0 &&
            keys->last_digitless <= row.line && lines.at < lines.end &&
            (s->header.filled == 0 || row.filled > 1)) {
            set_header(s, before);
            if (row.filled > 1)
                return;
        } else if ((slice_has_any(row.raw, " ") ? keys->numbers : keys->phones) == 0 ||
                   2 * (keys->numbers + 2) < keys->filled || !is_heading(s, &row)) {
            return;
        }
        s->data = before = lines;
        s->out->data_line = lines.number + 1;
    }
}

/* ---- choice of columns ---- */

bool columns_is_key(const struct columns *columns, size_t column)
{
    for (size_t i = 0; i < columns->joined_count; i++)
        if (columns->joined[i] == column)
            return true;
    return column == columns->key;
}

/* Counts the columns with a title of this kind, except that of the keys, and returns the
 * first in *found. */
static size_t count_titled(const struct survey *s, enum column_title title, size_t *found)
{
    size_t count = 0;

    for (size_t i = s->header.count; i-- > 0;) {
        const struct column *c = &s->column[i];

        if (c->title == title && !columns_is_key(s->out, i) && i != s->out->value &&
            i != s->out->until &&
            (title != TITLE_NUMBER || is_most(c->with_digit, c->filled))) {
            *found = i;
            count++;
        }
    }
    return count;
}

static bool resolve_option(const struct survey *s, const char *option, const char *text,
                           size_t *column)
{
    *column = parse_column_number(text);
    if (*column == COLUMNS_NONE)
        *column = find_title(&s->header, text);
    if (*column == COLUMNS_NONE)
        return refuse(s, "%s %.64s: no column has this title or number", option, text);
    if (s->column[*column].filled == 0 && *column >= s->header.used)
        return refuse(s, "%s %s: the file has no such column", option, text);
    return true;
}

static bool resolve_key_option(const struct survey *s)
{
    struct columns *out = s->out;

    if (s->key_parts.count < 2 || find_title(&s->header, s->options->key) != COLUMNS_NONE)
        return resolve_option(s, "--key-column", s->options->key, &out->key);
    if (s->key_parts.count > 1 + COLUMNS_JOINED_MAX)
        return refuse(s, "--key-column joins at most %d columns", 1 + COLUMNS_JOINED_MAX);
    for (size_t i = 0, column; i < s->key_parts.count; i++) {
        if (!resolve_option(s, "--key-column", s->key_parts.cell[i].at, &column))
            return false;
        if (columns_is_key(out, column))
            return refuse(s, "--key-column names column %zu twice", column + 1);
        *(i == 0 ? &out->key : &out->joined[out->joined_count++]) = column;
    }
    return true;
}

/* Returns the first line on which the column has a time in the future, or 0. */
static unsigned find_future_time(const struct survey *s, size_t column)
{
    struct lines lines = s->data;
    struct csv_row row;
    uint64_t ms;

    if (s->column[column].filled == 0 || s->column[column].title == TITLE_ADDED)
        return 0;
    while (next_row(s, &lines, &row))
        if (datetime_parse(csv_cell(&row, column).at, s->options->utc, s->options->now_ms,
                           &ms) == NULL &&
            ms > s->options->now_ms)
            return row.line;
    return 0;
}

/* Returns true if the file has no more than the default columns: key, value, expiry. */
static bool has_default_columns(const struct survey *s)
{
    for (size_t i = s->first + 2; i < s->out->width; i++)
        if (s->column[i].filled > 0 &&
            (i > s->first + 2 || !(s->future_line != 0 || i == s->out->until ||
                                   s->column[i].title == TITLE_EXPIRY)))
            return false;
    return true;
}

static bool refuse_key(const struct survey *s, size_t one, size_t other)
{
    return refuse(s,
                  "the keys may be in column %zu or in column %zu: choose one with "
                  "--key-column. To look up callers, choose the column of their numbers, "
                  "or join the parts of a number with --key-column %zu,%zu",
                  one + 1, other + 1, one + 1, other + 1);
}

/* Chooses between the first column and `titled`, whose title suggests keys. */
static bool choose_titled_key(struct survey *s, size_t titled)
{
    const struct column *first = &s->column[s->first];
    const bool is_default = has_default_columns(s);

    if (first->title == TITLE_INDEX && is_default && first->ordinals > 0)
        return refuse_key(s, s->first, titled);
    if (first->title == TITLE_UNKNOWN || first->title == TITLE_OTHER ||
        (is_default && (first->title == TITLE_INDEX ||
                        (first->title == TITLE_NAME && first->filled > 0 &&
                         first->with_digit == first->filled && first->names == 0)))) {
        /* As in "extension,number", where the second column is the value. */
        if (is_default && first->with_digit == first->filled)
            titled = s->first;
        else if (is_default || (is_most(first->numbers, first->filled) &&
                                csv_cell(&s->header, s->first).len > 0))
            return refuse_key(s, s->first, titled);
    }
    s->out->key = titled;
    return true;
}

static bool choose_key(struct survey *s)
{
    const struct column *first = &s->column[s->first];
    size_t titled = COLUMNS_NONE, count = count_titled(s, TITLE_KEY, &titled);

    if (s->options->key != NULL)
        return resolve_key_option(s);
    if (count == 0 || first->title == TITLE_NUMBER)
        count = count_titled(s, TITLE_NUMBER, &titled);
    if (count > 1 && !(titled == s->first && has_default_columns(s)))
        return refuse(s,
                      "%zu columns have a title that suggests keys: choose one with "
                      "--key-column",
                      count);
    if (count > 0)
        return choose_titled_key(s, titled);
    s->out->key = s->first + (s->first == s->out->value);
    if (is_description(&s->column[s->out->key]) && first->with_digit < first->filled)
        return refuse(
            s, "no column has a title that suggests keys: choose one with --key-column");
    /* A phone book has names before numbers, but so has a list of people to call. */
    for (size_t i = s->first + 1; i < s->out->width && s->out->value == COLUMNS_NONE; i++)
        if (first->title == TITLE_NAME ? is_most(s->column[i].numbers, s->out->rows) &&
                                             first->with_digit < first->filled
                                       : is_most(s->column[i].phones, s->out->rows) &&
                                             is_most(first->names, s->out->rows))
            return refuse_key(s, s->first, i);
    /* In "spam,0305550101", a label that repeats on most lines is hardly the key. */
    if (s->out->value == COLUMNS_NONE && 2 * first->repeats > s->out->rows &&
        is_most(first[1].phones, s->out->rows))
        return refuse_key(s, s->first, s->first + 1);
    /* In "queue,agent", the titles do not help, but only the second column is unique. */
    if (s->out->value == COLUMNS_NONE && s->header.filled == 2 && first->numbers == 0 &&
        first[1].title != TITLE_VALUE && 3 * first->like_first >= s->out->rows &&
        first[1].filled == s->out->rows && first[1].repeats + first[1].like_first == 0)
        return refuse_key(s, s->first, s->first + 1);
    return true;
}

static bool choose_until(struct survey *s)
{
    struct columns *out = s->out;
    const size_t third = s->first + 2;

    if (s->options->until != NULL)
        return true;
    if (count_titled(s, TITLE_EXPIRY, &out->until) > 1)
        return refuse(s, "several columns have a title that suggests an expiry time: "
                         "choose one with --expiry-column");
    /* In "contract,expires", the date is what the dialplan wants to look up. */
    if (out->until == s->first + 1 && out->key == s->first && s->options->value == NULL &&
        s->column[out->key].title != TITLE_NUMBER &&
        s->column[out->key].title != TITLE_KEY && has_default_columns(s))
        out->until = COLUMNS_NONE;
    /* Released versions took these for expiry times, so they are not silently ignored. */
    if (out->until == COLUMNS_NONE && s->future_line != 0 && out->key < third &&
        !columns_is_key(out, third) && out->value != third &&
        (s->options->value == NULL || csv_cell(&s->header, third).len == 0))
        return refuse(
            s,
            "line %u has a future time in column %zu: use --expiry-column %zu if notes "
            "should expire then, or else --expiry-column none",
            s->future_line, third + 1, third + 1);
    return true;
}

static bool choose_value(struct survey *s)
{
    struct columns *out = s->out;
    size_t count = 0, first = COLUMNS_NONE, titled = COLUMNS_NONE, titles;

    if (out->key == s->first && out->joined_count == 0 && has_default_columns(s) &&
        (out->until != s->first + 1 || s->column[s->first + 2].filled == 0)) {
        out->value = out->until == s->first + 1 ? COLUMNS_NONE : s->first + 1;
        return true;
    }
    for (size_t i = out->width; i-- > 0;)
        if (!columns_is_key(out, i) && i != out->until && s->column[i].filled > 0 &&
            s->column[i].title != TITLE_ADDED && s->column[i].title != TITLE_INDEX &&
            s->column[i].title != TITLE_REMARK &&
            !(i < out->key && s->header.filled >= 2 &&
              csv_cell(&s->header, i).len == 0)) {
            first = i;
            count++;
        }
    titles = count_titled(s, TITLE_VALUE, &titled);
    if (titles == 0)
        titles = count_titled(s, TITLE_NAME, &titled) +
                 count_titled(s, TITLE_DESCRIPTION, &titled);
    if (titles == 0 && count == 0)
        titles = count_titled(s, TITLE_REMARK, &titled);
    if (titles == 1 && (s->column[titled].title == TITLE_VALUE || count == 0 ||
                        titled == first || titled == out->key + 1))
        out->value = titled;
    else if (count <= 1 && titles <= 1)
        out->value = first;
    else if (s->header.filled < 2 && count == 2 && s->column[s->first + 2].dates > 0)
        return refuse(
            s,
            "column %zu has dates: make them expiry times with --expiry-column %zu, "
            "or ignore that column with --value-column %zu",
            s->first + 3, s->first + 3, first + 1);
    else
        return refuse(
            s,
            "several columns may hold the values: choose one with --value-column, "
            "such as --value-column %zu",
            (count > 0 ? first : titled) + 1);
    return true;
}

static bool choose_columns(struct survey *s)
{
    const char *value = s->options->value, *until = s->options->until;
    struct columns *out = s->out;

    if (value != NULL && strcmp(value, "none") != 0 &&
        !resolve_option(s, "--value-column", value, &out->value))
        return false;
    if (until != NULL && strcmp(until, "none") != 0 &&
        !resolve_option(s, "--expiry-column", until, &out->until))
        return false;
    if (is_export_header(&s->header) && s->options->key == NULL && value == NULL) {
        out->name = find_title(&s->header, "note");
        out->key = find_title(&s->header, "of");
        out->value = find_title(&s->header, "value");
        return choose_until(s);
    }
    s->future_line = find_future_time(s, s->first + 2);
    if (!choose_key(s) || !choose_until(s) || (value == NULL && !choose_value(s)))
        return false;
    if (columns_is_key(out, out->value))
        return refuse(s, "column %zu cannot hold both the keys and the values",
                      out->value + 1);
    if (columns_is_key(out, out->until))
        return refuse(s, "column %zu cannot hold both the keys and the expiry times",
                      out->until + 1);
    /* In "target,extension", the choice contradicts both titles. */
    if (s->options->key == NULL && value == NULL &&
        s->column[out->key].title == TITLE_VALUE &&
        s->column[out->value].title == TITLE_OTHER)
        return refuse_key(s, out->key, out->value);
    return true;
}

static void describe_columns(const struct survey *s)
{
    struct columns *out = s->out;
    const struct column *keys = &s->column[out->key], *values = &s->column[out->value];

    out->paths = is_most(keys->paths, keys->filled);
    out->value_paths = is_most(values->paths, values->filled);
    out->number_title = keys->title == TITLE_NUMBER && keys->numbers > 0;
    out->numbers = out->number_title || 2 * keys->numbers > keys->filled;
    out->phone_title = column_titles_is_phone(csv_cell(&s->header, out->key));
    for (size_t i = 0; i < out->joined_count; i++)
        out->phone_title |= column_titles_is_phone(csv_cell(&s->header, out->joined[i]));
    out->prefix_title =
        out->joined_count == 0 && column_titles_is_prefix(csv_cell(&s->header, out->key));
    out->value_title = values->title == TITLE_VALUE;
    out->value_phone_title = column_titles_is_phone(csv_cell(&s->header, out->value));
    out->value_names = values->title == TITLE_NAME && out->numbers;
    out->value_optional =
        is_description(values) || out->value_names ||
        (values->title != TITLE_VALUE && is_most(keys->phones, keys->filled) &&
         !is_most(values->numbers, values->filled));
    for (size_t i = out->width; i < COLUMNS_NONE; i++)
        if (columns_is_key(out, i) || i == out->until ||
            (i == out->value && s->options->value != NULL) ||
            (i == s->first + 2 && s->future_line != 0))
            out->width = i + 1;
    out->used = min_u64(out->width, CSV_COLUMNS_MAX);
    while (out->used > 0 && s->column[out->used - 1].filled == 0)
        out->used--;
}

bool columns_detect(struct columns *columns, struct lines lines,
                    const struct columns_options *options, char error[COLUMNS_ERROR_SIZE])
{
    struct survey s = {.out = columns, .options = options, .data = lines};

    s.error = error;
    if (options->key != NULL) {
        struct lines option = lines_of(options->key, strlen(options->key));

        (void)csv_next(&option, ',', &s.key_parts);
    }
    *columns = (struct columns){.separator = detect_separator(lines),
                                .name = COLUMNS_NONE,
                                .key = COLUMNS_NONE,
                                .value = COLUMNS_NONE,
                                .until = COLUMNS_NONE};
    survey_rows(&s);
    columns->phones = is_most(s.column[s.first].phones,
                              s.column[s.first].filled - s.column[s.first].comments);
    find_titled_header(&s);
    if (s.header.filled < 2)
        find_untitled_header(&s);
    /* The first survey has taken any header, headings and comments for data. */
    if (columns->data_line != 0 || s.column[0].comments > 0)
        survey_rows(&s);
    if (columns->rows == 0 && !is_export_header(&s.header)) {
        columns->key = 0;
        return true;
    }
    if (!check_not_message(&s, lines) || !choose_columns(&s))
        return false;
    describe_columns(&s);
    return true;
}
