#include "common/import/survey.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "common/base/minmax.h"
#include "common/import/label_row.h"
#include "common/request/key_shape.h"
#include "common/text/decimal.h"

enum {
    SAMPLE_ROWS = 20000, /* the rows that decide the separator and the header */
    SAMPLE_CELLS = 200,
    HEADINGS_MAX = 20, /* rows above the header */
};

bool survey_is_most(size_t part, size_t all)
{
    return part > 0 && 2 * part >= all;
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

/* Reads the next line, and the lines that a quoted cell adds to it under any separator. */
static bool next_record(struct lines *lines, struct slice *line)
{
    const struct lines before = *lines;
    size_t quotes = 0;
    struct csv_row row;

    if (!lines_next(lines, line))
        return false;
    for (size_t i = 0; i < line->len; i++)
        quotes += line->at[i] == '"';
    for (size_t i = 0; quotes % 2 == 1 && i < sizeof separators - 1; i++) {
        struct lines ahead = before;

        if (csv_next(&ahead, separators[i], &row) && row.error == NULL &&
            row.raw.at == line->at && row.raw.len > line->len) {
            *lines = ahead;
            *line = row.raw;
            break;
        }
    }
    return true;
}

/* Returns the separator that occurs on the most lines, since values may contain the
 * others. In a tie, it is the one that follows a phone number or an AstDB path. */
static char detect_separator(struct lines lines)
{
    size_t count[sizeof separators] = {0}, after_key[sizeof separators] = {0}, best = 1;
    struct slice line;

    for (size_t seen = 0; seen < SAMPLE_ROWS && next_record(&lines, &line);) {
        size_t offset[sizeof separators];
        const size_t nearest = slice_find(line, separators);
        bool is_key;

        if (nearest == line.len || line.at[0] == '#' ||
            (line.at[0] == ';' && !slice_has_any(slice_from(line, 1), ";")))
            continue; /* It has one cell, or may be a comment. */
        seen++;
        is_key =
            line.at[0] == '/' || key_shape_is_phone((struct slice){line.at, nearest});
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

bool survey_is_comment(const struct csv_row *row, char separator, bool phones)
{
    const struct slice line = slice_trim(row->raw), first = csv_cell(row, 0);

    if (line.at[0] == ';')
        return separator != ';';
    if (first.len < 2 || key_shape_is_error_value(first) ||
        (line.at[0] != '#' && !slice_starts_with(line, "//")))
        return false;
    /* A short number is a feature code; a long one has been commented out. */
    if (key_shape_is_number(first))
        return key_shape_is_phone(first);
    return phones || slice_has_any(first, " ");
}

/* Reads the next row that is neither malformed nor a comment. */
static bool next_row(const struct survey *s, struct lines *lines, struct csv_row *row)
{
    while (csv_next(lines, s->separator, row))
        if (row->error == NULL && !survey_is_comment(row, s->separator, s->phones))
            return true;
    return false;
}

static bool is_number(const struct survey *s, struct slice cell)
{
    char digits[KEY_CELL_DIGITS_SIZE];

    return key_shape_is_number(cell) ||
           (import_is_of_labels(s->options) &&
            label_row_is_phone(label_row_phone(cell, digits)));
}

bool survey_is_prose(struct slice cell)
{
    return key_shape_is_date(cell) ||
           (key_shape_is_name(cell) &&
            slice_span(cell, SLICE_DIGITS "ABCDEFGHIJKLMNOPQRSTUVWXYZ -") < cell.len);
}

static void sample_cell(const struct survey *s, struct survey_column *column,
                        struct slice cell)
{
    char digits[KEY_CELL_DIGITS_SIZE];
    const unsigned country = s->options->country;
    const bool is_whole = key_cell_whole_digits(cell, country, digits).len > 0 ||
                          key_shape_of(cell, country) == KEY_SHAPE_PREFIX;
    const bool has_space = slice_has_any(cell, " ");

    column->sample.count++;
    column->varies |= !slice_equals(cell, column->example);
    column->sample.numbers += is_whole || is_number(s, cell);
    column->sample.whole += is_whole;
    column->sample.names += (cell.at[0] < 'a' || cell.at[0] > 'z' || has_space) &&
                            (has_space || !slice_has_any(cell, SLICE_DIGITS));
    column->sample.prose += survey_is_prose(cell);
    column->sample.addresses += !has_space && slice_has_any(cell, "@");
    column->sample.ordinals += slice_span(cell, SLICE_DIGITS) == cell.len &&
                               strtoul(cell.at, NULL, 10) == column->sample.count;
}

static void count_date(const struct survey *s, struct survey_column *column,
                       const char *cell)
{
    const enum date_order seen = datetime_order_of(cell),
                          order = seen == DATE_MONTH_FIRST ? seen : DATE_DAY_FIRST;
    char word[sizeof "2028-06-30"];
    uint64_t ms;

    column->dated++;
    column->dates[seen]++;
    if (column->has_future_date)
        return;
    if (datetime_parse_absolute(cell, order, true, 0, &ms) == NULL) {
        column->has_future_date = ms > s->options->now_ms;
        return;
    }
    /* Text after a past date is a comment. */
    snprintf(word, sizeof word, "%.*s", (int)strcspn(cell, " "), cell);
    column->unreadable_dates +=
        datetime_parse_absolute(word, order, true, 0, &ms) != NULL ||
        ms > s->options->now_ms;
}

static void add_example(struct survey_column *column, struct slice cell)
{
    enum { EACH_MAX = (TAG_MAX_BYTES - 2) / 2 };
    char tag[TAG_MAX_BYTES], *to = strchr(column->examples, '\0');
    const size_t len = tag_write(cell.at, cell.len, tag);

    if (column->filled == 0)
        memcpy(column->example, tag, len);
    else
        to = stpcpy(to, ", ");
    memcpy(to, tag, text_cut(tag, len, EACH_MAX));
}

static void count_cell(const struct survey *s, struct survey_column *column,
                       struct slice cell)
{
    const bool has_digit = slice_has_any(cell, SLICE_DIGITS);
    const char *comment = memmem(cell.at, cell.len, " #", 2);

    if (column->filled < 2)
        add_example(column, cell);
    column->comments += cell.at[0] == '#' || slice_starts_with(cell, "//");
    if (comment != NULL && comment > cell.at)
        cell.len = (size_t)(comment - cell.at);
    cell.len = slice_find(cell, "\n"); /* Further lines may hold further numbers. */
    column->filled++;
    column->with_digit += has_digit;
    column->paths += cell.at[0] == '/';
    if (column->sample.count < SAMPLE_CELLS && !label_row_is_placeholder(cell) &&
        !key_shape_is_error_value(cell))
        sample_cell(s, column, cell);
    if (has_digit && key_shape_is_number(cell)) {
        column->numbers++;
        column->phones += key_shape_is_phone(cell);
    } else if (has_digit &&
               (key_shape_is_date(cell) || datetime_has_month_name(cell.at))) {
        count_date(s, column, cell.at);
    }
}

static void count_rows(struct survey *s, size_t limit)
{
    const size_t step = (size_t)(s->data.end - s->data.at) / SURVEY_SAMPLE_ROWS;
    size_t widths[CSV_COLUMNS_MAX + 1] = {0}, usual = 0;
    struct lines lines = s->data, before = lines;
    struct csv_row row;

    memset(s->column, 0, sizeof s->column);
    s->sample_count = s->filled = 0;
    for (s->rows = 0; s->rows < limit && next_row(s, &lines, &row); s->rows++) {
        if (s->sample_count < SURVEY_SAMPLE_ROWS &&
            (size_t)(before.at - s->data.at) >= s->sample_count * step)
            s->sample[s->sample_count++] = before;
        before = lines;
        s->last_line = row.line;
        widths[row.count]++;
        for (size_t i = 0; i < row.used; i++)
            if (row.cell[i].len > 0)
                count_cell(s, &s->column[i], row.cell[i]);
    }
    for (size_t i = 0; i <= CSV_COLUMNS_MAX; i++)
        if (widths[i] > widths[usual])
            usual = i;
    for (size_t i = 0; i < CSV_COLUMNS_MAX; i++)
        s->column[i].has_future_date |=
            2 * s->column[i].unreadable_dates > s->column[i].filled;
    for (size_t i = 0; i < s->header.count; i++)
        s->column[i].title = column_titles_classify(s->header.cell[i]);
    for (s->first = 0; s->first + 1 < CSV_COLUMNS_MAX; s->first++)
        if (s->column[s->first].filled > 0)
            break;
    s->width = s->header.filled >= 2 ? s->header.count : max_u64(usual, s->first + 2);
    for (size_t i = 0; i < s->width; i++)
        s->filled += s->column[i].filled > 0;
}

bool survey_sample(const struct survey *s, size_t n, struct csv_row *row)
{
    struct lines lines = s->sample[min_u64(n, SURVEY_SAMPLE_ROWS - 1)];

    return n < s->sample_count && next_row(s, &lines, row);
}

const char *survey_example(const struct survey *s, size_t column, bool for_question)
{
    return for_question && s->header.line == 0 ? s->column[column].examples
                                               : s->column[column].example;
}

/* ---- columns that options name ---- */

bool column_list_has(const struct column_list *list, size_t column)
{
    for (size_t i = 0; i < list->count; i++)
        if (list->at[i] == column)
            return true;
    return false;
}

bool column_list_set(struct column_list *list, size_t column)
{
    *list = (struct column_list){.count = column < COLUMNS_NONE, .at = {column}};
    return true;
}

void column_list_add(struct column_list *list, size_t column)
{
    if (list->count < COLUMN_LIST_MAX && !column_list_has(list, column))
        list->at[list->count++] = column;
}

const char *column_list_format(const struct column_list *list,
                               char text[COLUMN_LIST_TEXT_SIZE])
{
    size_t len = 0;

    stpcpy(text, "none");
    for (size_t i = 0; i < list->count; i++)
        len += (size_t)snprintf(text + len, COLUMN_LIST_TEXT_SIZE - len, "%s%zu",
                                i > 0 ? "," : "", list->at[i] + 1);
    return text;
}

struct slice column_list_join(const struct column_list *list, const struct csv_row *row,
                              const char *glue, char text[COLUMN_JOINED_SIZE])
{
    char *to = text;

    for (size_t i = 0; i < list->count; i++) {
        const struct slice cell = csv_cell(row, list->at[i]);

        if (cell.len > 0 && to > text)
            to = stpcpy(to, glue);
        to = mempcpy(to, cell.at, cell.len);
    }
    *to = '\0';
    return (struct slice){text, (size_t)(to - text)};
}

size_t survey_find_title(const struct csv_row *header, const char *title)
{
    for (size_t i = 0; i < header->count; i++)
        if (slice_equals(header->cell[i], title))
            return i;
    return COLUMNS_NONE;
}

/* Splits an option at its commas, unless all of it is a title. `text` may be NULL. */
static void split_option(const struct csv_row *header, const char *text,
                         struct csv_row *parts)
{
    struct lines lines;

    parts->count = 0;
    if (text == NULL)
        return;
    lines = lines_of(text, strlen(text));
    if (survey_find_title(header, text) != COLUMNS_NONE ||
        !csv_next(&lines, ',', parts) || parts->count == 0) {
        parts->cell[0] = (struct slice){text, strlen(text)};
        parts->count = 1;
    }
}

bool survey_resolve(const struct survey *s, const char *option, const char *text,
                    size_t max, struct column_list *list, struct import_refusal *refusal)
{
    struct csv_row parts;

    *list = (struct column_list){.at = {COLUMNS_NONE}};
    split_option(&s->header, text, &parts);
    if (parts.count > max)
        return import_refuse(refusal, "--%s names too many columns: the limit is %zu",
                             option, max);
    for (size_t i = 0; i < parts.count; i++) {
        const char *part = parts.cell[i].at;
        uint64_t number = 0;
        size_t column;

        (void)decimal_parse(part, parts.cell[i].len, CSV_COLUMNS_MAX, &number);
        column = number > 0 ? number - 1 : survey_find_title(&s->header, part);
        if (column == COLUMNS_NONE &&
            max_u64(s->header.count, s->width) == CSV_COLUMNS_MAX)
            return import_refuse(
                refusal,
                "--%s %.64s: no column has this title or number among the first %d, which is the limit",
                option, part, CSV_COLUMNS_MAX);
        if (column == COLUMNS_NONE)
            return import_refuse(
                refusal, "--%s %.64s: no column has this title or number", option, part);
        if (s->column[column].filled == 0 && column >= s->header.used)
            return import_refuse(refusal, "--%s %.64s: the file has no such column",
                                 option, part);
        if (column_list_has(list, column))
            return import_refuse(refusal, "--%s names column %zu twice", option,
                                 column + 1);
        list->at[list->count++] = column;
    }
    return true;
}

/* A question shows the cells of the columns that it offers. It leaves out the passwords of a wider
 * table, and a column that cannot have the keys because all its cells are equal. */
static bool may_be_answer(const struct survey *s, const char *option, size_t i)
{
    return (s->column[i].title != TITLE_SECRET || s->filled <= 2) &&
           (s->column[i].varies || s->column[i].filled < 3 ||
            strcmp(option, "key-column") != 0);
}

bool survey_offer(struct import_refusal *refusal, const char *option,
                  const struct column_list *columns)
{
    char text[COLUMN_LIST_TEXT_SIZE];

    for (size_t i = 0; i < columns->count; i++)
        if (may_be_answer(refusal->table, option, columns->at[i]))
            import_offer(
                refusal, option,
                column_list_format(&(struct column_list){1, {columns->at[i]}}, text));
    return false;
}

bool survey_ask(struct import_refusal *refusal, const char *option, const char *what,
                const struct column_list *columns)
{
    const size_t first = refusal->answers.count;
    const struct import_choice *at = &refusal->answers.at[first];
    size_t count;

    (void)survey_offer(refusal, option, columns);
    count = refusal->answers.count - first;
    if (count == 0)
        return import_refuse(refusal, "no column seems to have the %s", what);
    if (count == 1)
        return import_refuse(refusal, "column %s may have %s", at[0].value, what);
    return import_refuse(refusal, "the %s may be in column %s or in column %s%s", what,
                         at[0].value, at[1].value, count > 2 ? ", among others" : "");
}

/* ---- header ---- */

bool survey_is_export(const struct csv_row *header)
{
    return survey_find_title(header, "note") != COLUMNS_NONE &&
           survey_find_title(header, "of") != COLUMNS_NONE &&
           survey_find_title(header, "value") != COLUMNS_NONE;
}

/* Returns how many of the titles that an option names are in the row. */
static size_t count_titles(const struct csv_row *row, const char *option)
{
    struct csv_row parts;
    size_t found = 0;

    split_option(row, option, &parts);
    for (size_t i = 0; i < parts.count && strcmp(option, "none") != 0; i++)
        found += survey_find_title(row, parts.cell[i].at) != COLUMNS_NONE;
    return found;
}

/* Returns true if the row has a number, or starts with a cell that stands for one. */
static bool has_number(const struct survey *s, const struct csv_row *row)
{
    const struct slice text = csv_first_text(row);

    for (size_t i = 0; i < row->used; i++)
        if (is_number(s, row->cell[i]))
            return true;
    /* The prefixes * and +* count, but a line of just one star may be decoration. */
    return key_shape_is_error_value(text) || slice_equals(text, "anonymous") ||
           (key_shape_of(text, 0) == KEY_SHAPE_PREFIX && slice_trim(row->raw).len > 1);
}

/* Returns true for a row of text, such as "Blocked since 2026", that is not a key. */
static bool is_heading(const struct csv_row *row)
{
    const struct slice text = csv_first_text(row);

    return row->filled == 1 && !row->quoted[0] && key_shape_is_name(text) &&
           key_shape_check(text) == NULL && slice_span(text, SLICE_DIGITS "+(") == 0;
}

/* Reads the next row as a header, in which a title may be wrapped. */
static bool next_titles(const struct survey *s, struct lines *lines, struct csv_row *row)
{
    if (!next_row(s, lines, row))
        return false;
    for (size_t i = 0; i < row->used; i++)
        csv_to_spaces(row, row->cell[i], "\n");
    return true;
}

/* A cell with digits may be an odd key. Above whole numbers, it has too few for one, as in "e164". */
static bool may_be_title(const struct csv_row *row, size_t i,
                         const struct survey_column *column)
{
    const size_t digits = key_shape_count_digits(row->cell[i]);

    return digits == 0 || is_heading(row) || (digits <= 4 && column->sample.whole > 0);
}

/* Returns 0 if the row is no header, 1 if it is only words above digits, and otherwise 1 more than
 * its known titles. The row has no number, and `above` rows precede it. */
static size_t weigh_header(const struct survey *s, const struct csv_row *row,
                           size_t above, bool is_widest)
{
    const struct import_options *o = s->options;
    const size_t named = count_titles(row, o->key) + count_titles(row, o->value) +
                         count_titles(row, o->extra_keys) + count_titles(row, o->until);
    bool above_numbers = false, above_digits = false;
    size_t known = 0;

    for (size_t i = 0; i < row->used; i++) {
        const struct survey_column *column = &s->column[i];

        if (row->cell[i].len == 0)
            continue;
        known += column_titles_classify(row->cell[i]) != TITLE_UNKNOWN ||
                 (s->has_totals && column_titles_is_total(row->cell[i]));
        above_numbers |=
            column->sample.numbers > 0 && may_be_title(row, i, column) &&
            (size_t)2 * column->sample.numbers + above + 1 >= column->sample.count;
        above_numbers |= 2 * column->dated > column->filled &&
                         !slice_has_any(row->cell[i], SLICE_DIGITS);
        above_digits |= column->with_digit > 0 &&
                        2 * column->with_digit + above + 1 >= column->filled;
    }
    if (named > 0 || survey_is_export(row))
        return 1 + known + (named + 1) * CSV_COLUMNS_MAX;
    if (known > 0 &&
        (above_numbers || (s->rows == 1 && !slice_has_any(row->raw, SLICE_DIGITS)) ||
         (is_widest && known == row->filled)))
        return 1 + known;
    /* A staff list may start with a named phone, as in "Lobby,Room 1". */
    if (slice_has_any(row->raw, SLICE_DIGITS))
        return above_numbers && (!import_is_of_labels(o) || is_heading(row));
    return above_digits || above_numbers;
}

/* The header is the row without numbers that has the most known titles, and then the most cells.
 * Below a short number, as in the heading "2026" or "Account,100234", it must be wider than all above it. */
static void find_header(struct survey *s)
{
    struct lines lines = s->data, before = lines;
    size_t best = 0, widest = 0, table_width = 0;
    bool below_number = false;
    struct csv_row row;

    for (size_t i = 0; i <= HEADINGS_MAX && next_titles(s, &lines, &row); i++) {
        const bool is_data = has_number(s, &row);
        const bool is_widest = row.filled > widest;
        const size_t weight = is_data || (below_number && !is_widest)
                                  ? 0
                                  : weigh_header(s, &row, i, is_widest);
        /* Mere words below a row of the same width are notes, as in a list of queues. */
        const bool is_doubted = below_number || (row.filled <= table_width && !s->phones);

        if (weight > is_doubted &&
            (weight > best || (weight == best && row.filled >= widest) ||
             (s->header.filled == 1 && is_widest && row.filled > 1))) {
            best = weight;
            s->data = before;
            (void)next_titles(s, &s->data, &s->header);
        } else if (weight == 0 && s->header.filled > 1 && best > 1) {
            break;
        }
        if (is_data && !key_shape_is_name(csv_first_text(&row)) &&
            (i > 0 || row.filled > 1 || key_shape_is_phone(csv_first_text(&row)) ||
             !slice_starts_with(csv_first_text(&row), "20")))
            break;
        below_number |= is_data || (weight == 0 && slice_has_any(row.raw, SLICE_DIGITS));
        widest = max_u64(widest, row.filled);
        if (!is_heading(&row))
            table_width = max_u64(table_width, row.filled);
        before = lines;
    }
    s->is_header_doubtful = best == 1;
}

void survey_table(struct survey *s, struct lines lines,
                  const struct import_options *options, bool has_totals)
{
    const struct survey_column *first;

    *s = (struct survey){options, has_totals, .separator = detect_separator(lines),
                         .data = lines};
    count_rows(s, SAMPLE_ROWS);
    first = &s->column[s->first];
    s->phones = survey_is_most(first->phones, first->filled - first->comments);
    find_header(s);
    count_rows(s, SIZE_MAX);
}

void survey_drop_header(struct survey *s, struct lines lines)
{
    s->header = (struct csv_row){.line = 0};
    s->data = lines;
    count_rows(s, SIZE_MAX);
}
