#include "common/import/notes_file.h"

#include <assert.h>
#include <string.h>
#include <strings.h>

#include "common/import/list_row.h"
#include "common/request/key_shape.h"
#include "common/text/utf8.h"

static const struct slice empty = {"", 0};

/* ---- format detection ---- */

/* Unlike lines_split_astdb(), rejects sqlite3's "/cidname/201|Anna: home". */
static bool is_show_line(struct slice line)
{
    enum { PATH_WIDTH = 50 }; /* "database show" pads the path to this width */
    struct slice path, value;

    return lines_split_astdb(line, &path, &value) &&
           (!slice_has_any(path, "|,\t") ||
            (line.len > PATH_WIDTH && line.at[PATH_WIDTH] == ':' &&
             line.at[PATH_WIDTH - 1] == ' '));
}

/* Asterisk's banner may be longer than the listing, so only lines that could be rows of
 * a list count against this format. */
static bool is_database_show(struct lines lines)
{
    const bool has_paths = memchr(lines.at, '/', (size_t)(lines.end - lines.at)) != NULL;
    size_t entries = 0, others = 0;
    struct slice line;

    while ((has_paths || others == 0) && lines_next(&lines, &line))
        if (is_show_line(line))
            entries++;
        else
            others +=
                line.at[0] == '/' || !slice_has_any(line, " ") ||
                key_shape_is_number((struct slice){line.at, slice_find(line, ",;\t")});
    return lines.footers > 0 ? entries > 0 || others == 0 : entries > others;
}

static bool has_family(const struct notes_file *r, size_t column, const char *family)
{
    const size_t len = strlen(family);
    struct lines lines = r->lines;
    struct csv_row row;

    while (csv_next(&lines, r->survey->separator, &row)) {
        const char *path = csv_cell(&row, column).at;

        if (path[0] == '/' && strncmp(path + 1, family, len) == 0 &&
            (path[len + 1] == '/' || path[len + 1] == '\0' || path[len + 1] == ' '))
            return true;
    }
    return false;
}

static bool detect_table(struct notes_file *r, struct import_refusal *refusal)
{
    const struct import_options *options = r->options;
    const struct columns *columns = &r->columns;

    if (columns->name != COLUMNS_NONE) {
        r->format = NOTES_FILE_EXPORT;
        return true;
    }
    if (r->survey->rows == 0 && r->survey->header.line != 0)
        return import_refuse(refusal, "the file contains only a header, and no notes");
    if (columns->paths && options->key == NULL) {
        r->format = NOTES_FILE_ASTDB_TABLE;
        return options->name == NULL ||
               has_family(r, columns->key.at[0], options->name) ||
               import_refuse(
                   refusal,
                   "the keys look like AstDB paths, but none is in the family %s: omit the "
                   "note's name, or use --key-column %zu to store whole paths as keys",
                   options->name, columns->key.at[0] + 1);
    }
    if (options->name == NULL)
        return import_refuse(refusal,
                             "the file does not name the note: give its name, as in "
                             "tallyctl notes forward --import FILE");
    if (options->key == NULL && options->value == NULL && columns->value_paths &&
        has_family(r, columns->value.at[0], options->name))
        return import_refuse(
            refusal,
            "the values look like AstDB paths: select the key first, as in SELECT key, "
            "value FROM astdb, or confirm the columns with --key-column");
    return true;
}

bool notes_file_init(struct notes_file *r, struct survey *survey,
                     const struct import_options *options, struct slice text,
                     const struct stored_lookup *stored, struct import_refusal *refusal)
{
    struct lines ahead = lines_of(text.at, text.len);
    struct slice line;

    *r = (struct notes_file){
        .lines = ahead, .options = options, .stored = *stored, .survey = survey};
    if (!lines_next(&ahead, &line))
        return import_refuse(refusal, "the file contains no notes");
    if (!is_database_show(r->lines))
        return columns_detect(&r->columns, survey, r->lines, options, stored, refusal) &&
               detect_table(r, refusal);
    r->format = NOTES_FILE_DATABASE_SHOW;
    return (options->key == NULL && options->extra_keys == NULL &&
            options->value == NULL && options->until == NULL) ||
           import_refuse(
               refusal,
               "the file is output of \"database show\", which has no columns to choose");
}

/* ---- AstDB ---- */

static struct slice copy_text(struct slice text, char **to)
{
    const struct slice copy = {*to, text.len};

    memmove(*to, text.at, text.len);
    (*to)[text.len] = '\0';
    *to += text.len + 1;
    return copy;
}

/* In "/CF/201", the first component (Asterisk's family) is the note's name and the rest
 * is its key. `path` and `value` may be cells of the row, in that order. */
static void set_astdb_entry(struct notes_file_row *row, struct slice path,
                            struct slice value)
{
    char *to = row->cells.text;
    size_t slash;

    static_assert(NOTES_FILE_TEXT_MAX == 4168, "the message states the limit");
    if (row->cells.raw.len > NOTES_FILE_TEXT_MAX) {
        row->error = "the line is too long: the limit is 4168 bytes";
        return;
    }
    path = slice_from(path, 1);
    slash = slice_find(path, "/");
    row->name = copy_text((struct slice){path.at, slash}, &to);
    if (slash < path.len)
        row->of = copy_text(slice_from(path, slash + 1), &to);
    row->value = copy_text(value, &to);
    /* Asterisk's BLACKLIST() tests only whether the key exists. */
    if (value.len == 0 && strcmp(row->name.at, "blacklist") == 0)
        row->value = list_row_one;
}

static void parse_show_row(struct notes_file *r, struct notes_file_row *row)
{
    const struct slice line = row->cells.raw;
    struct slice path, value;

    if (lines_split_astdb(line, &path, &value)) {
        set_astdb_entry(row, path, value);
        r->listing = r->lines.footers + 1;
    } else if (r->listing == r->lines.footers + 1 ||
               slice_span(line, "/+" SLICE_DIGITS) > 0) {
        row->error = "expected a line in the format of \"database show\"";
    } else {
        row->skipped = "it is not part of the listing";
    }
}

static void parse_astdb_table_row(const struct notes_file *r, struct notes_file_row *row)
{
    const struct slice line = slice_trim(row->cells.raw);
    const size_t bar = slice_find(line, "|");

    /* By default sqlite3 quotes nothing, so the value is the rest of the line. */
    if (r->survey->separator == '|' && line.at[0] == '/' && bar < line.len)
        set_astdb_entry(row, slice_trim((struct slice){line.at, bar}),
                        slice_trim(slice_from(line, bar + 1)));
    else if (row->cells.used <= 2 && row->cells.count >= 2 &&
             row->cells.cell[0].at[0] == '/')
        set_astdb_entry(row, row->cells.cell[0], row->cells.cell[1]);
    else
        row->error = "expected an AstDB path and a value, as printed by sqlite3 -csv";
}

/* ---- lists and exports ---- */

/* Returns true for a row as tallyctl exports it, whose key and value are exact. A
 * spreadsheet does not quote what it has taken for a number. */
static bool is_verbatim(const struct notes_file *r, const struct csv_row *cells)
{
    return r->format == NOTES_FILE_EXPORT && cells->count > r->columns.key.at[0] &&
           cells->count > r->columns.value.at[0] && cells->quoted[r->columns.key.at[0]] &&
           cells->quoted[r->columns.value.at[0]];
}

/* Returns true for a prefix that has been converted to floating point, such as 447.0. */
static bool is_mangled_prefix(const struct notes_file *r, struct slice key)
{
    return r->options->prefixes && slice_span(key, "123456789") > 0 &&
           slice_equals(slice_from(key, slice_span(key, SLICE_DIGITS)), ".0");
}

/* Returns true if the separator that has made the row too long may be within or before a column in
 * use, as in "Doe, John" or "1,5". */
static bool is_ambiguous(const struct columns *columns, const struct csv_row *cells)
{
    return columns->last + 1 >= columns->width ||
           cells->first_doubtful <= columns->last ||
           (columns->numbers && !key_shape_is_number(cells->cell[columns->key.at[0]])) ||
           (key_shape_is_number(cells->cell[columns->last]) &&
            key_shape_is_number(cells->cell[columns->last + 1]));
}

static void parse_table_row(struct notes_file *r, struct notes_file_row *row)
{
    const struct columns *columns = &r->columns;
    const struct csv_row *cells = &row->cells;

    if (cells->error != NULL) {
        row->error = cells->error;
    } else if (row->line <= r->survey->data.number) {
        row->skipped = "it is a heading";
    } else if (cells->raw.len == r->survey->header.raw.len &&
               memcmp(cells->raw.at, r->survey->header.raw.at, cells->raw.len) == 0) {
        row->skipped = "it repeats the header";
    } else if (is_show_line(cells->raw)) {
        parse_show_row(r, row);
    } else if (r->format == NOTES_FILE_ASTDB_TABLE) {
        parse_astdb_table_row(r, row);
    } else {
        row->name = csv_cell(cells, columns->name);
        row->of = csv_cell(cells, columns->key.at[0]);
        row->value = csv_cell(cells, columns->value.at[0]);
        row->until = csv_cell(cells, columns->until);
        if (cells->used > columns->width && is_ambiguous(columns, cells))
            row->error =
                "too many columns: put a value that contains the separator in quotes";
        list_row_join_lines(r, row);
        if (r->format == NOTES_FILE_LIST)
            list_row_parse(r, row);
        if (row->skipped != NULL || is_verbatim(r, cells))
            return;
        /* In a single column, the comma of 4,93012E+11 looks like a separator. */
        if (key_shape_is_mangled_key(row->of) || is_mangled_prefix(r, row->of) ||
            (slice_has_any(cells->raw, "E") && key_shape_is_mangled(cells->raw)))
            list_row_reject(row, FINDING_DAMAGED, key_shape_mangled_error);
        else if (row->error == NULL && key_shape_is_mangled(row->value))
            list_row_reject(row, FINDING_NO_VALUE, key_shape_mangled_error);
        else if (row->error == NULL)
            list_row_replace_error_value(r, row);
    }
}

/* ---- all formats ---- */

/* Only the cells in use count. They may have other bytes as escapes, as in an export. */
static bool is_utf8(const struct notes_file_row *row)
{
    const struct slice raw = row->cells.raw;
    char text[NOTES_FILE_TEXT_MAX + 1];

    if (utf8_valid(row->name.at) && utf8_valid(row->of.at) && utf8_valid(row->value.at) &&
        utf8_valid(row->until.at))
        return true;
    if (raw.len > NOTES_FILE_TEXT_MAX)
        return false;
    memcpy(text, raw.at, raw.len);
    text[raw.len] = '\0';
    return utf8_valid(text);
}

/* Keys and values are stored byte for byte, so text that only looks like the usual
 * spelling is pointed out and not changed. */
static const char *find_lookalike(const struct notes_file *r,
                                  const struct notes_file_row *row)
{
    const char *found = key_shape_is_phone(row->of) ? NULL : key_shape_lookalike(row->of);

    if (found == NULL && r->format == NOTES_FILE_ASTDB_TABLE &&
        row->value.at[row->value.len - 1] == '|')
        return "a | at the end of its value";
    return found != NULL ? found : key_shape_lookalike(row->value);
}

/* An export may end an unused cell with a NUL. Several are damage, which may hide rows. */
static bool has_nul(const struct notes_file_row *row)
{
    const struct slice raw = row->cells.raw,
                       used[] = {row->name, row->of, row->value, row->until};
    const char *first = memchr(raw.at, 0, raw.len);

    for (size_t i = 0; first != NULL && i < sizeof used / sizeof *used; i++)
        if (memchr(used[i].at, 0, used[i].len) != NULL)
            return true;
    return first != NULL && (row->error != NULL || first != memrchr(raw.at, 0, raw.len));
}

static const char several_error[] =
    "is more than a number: use --keys phone to store each number, or put the same separator between key and value on every line";

static const char star_error[] =
    "is a pattern, which cannot be stored: write a prefix, such as 0900*. If it is an extension, use --keys as-is";

/* Returns true for 0003*002, which is either a wildcard or a tenant's extension. */
static bool has_stars_between_digits(struct slice key)
{
    return slice_span(key, SLICE_DIGITS "*") == key.len && slice_has_any(key, "*") &&
           key.at[key.len - 1] != '*';
}

static bool is_invalid_key(const struct notes_file *r, struct slice key)
{
    return key_shape_check(key) != NULL &&
           !(has_stars_between_digits(key) && import_keys_are(r->options, "as-is"));
}

static void reject_invalid_key(const struct notes_file *r, struct notes_file_row *row)
{
    row->numbers = key_cell_count(row->of, r->options->country);
    if (row->numbers != KEY_CELL_SEVERAL || r->format != NOTES_FILE_LIST ||
        import_keys_are(r->options, "phone")) {
        list_row_reject_key(row, has_stars_between_digits(row->of)
                                     ? star_error
                                     : key_shape_check(row->of));
        return;
    }
    list_row_reject_key(row, several_error);
    row->advice = "--keys phone stores each of several numbers in a cell";
}

static void validate_row(const struct notes_file *r, struct notes_file_row *row)
{
    row->is_invalid_text = !is_utf8(row);
    if (has_nul(row))
        row->error = "it contains a NUL byte";
    else if (row->is_invalid_text)
        row->error = "it has bytes that are invalid in the file's encoding";
    else if (row->error != NULL)
        return;
    else if (row->name.len == 0)
        row->error = "there is no name";
    else if (!is_verbatim(r, &row->cells) && is_invalid_key(r, row->of))
        reject_invalid_key(r, row);
    else if (row->value.len == 0)
        list_row_reject(row, FINDING_NO_VALUE, "there is no value");
    else if (row->finding == FINDING_NONE && r->columns.value_title == TITLE_NAME &&
             r->columns.numbers && row->value.at == list_row_one.at)
        row->finding = FINDING_NO_NAME; /* A phone book would display the 1. */
    else if (row->finding == FINDING_NONE && !is_verbatim(r, &row->cells))
        row->detail = find_lookalike(r, row);
    if (row->detail != NULL)
        row->finding = FINDING_LOOKALIKE;
}

/* Returns true for a comment that is also a valid row, such as "#1 Pizza,0305550101". */
static bool may_be_data(const struct notes_file *r, const struct csv_row *cells)
{
    return r->columns.key.at[0] != 0 && cells->line > r->survey->data.number &&
           key_shape_is_number(csv_cell(cells, r->columns.key.at[0]));
}

static bool read_row(struct notes_file *r, struct notes_file_row *row)
{
    const struct lines before = r->lines;
    struct csv_row *cells = &row->cells;
    bool is_comment;

    memset(row, 0, offsetof(struct notes_file_row, cells));
    row->name = row->of = row->value = row->until = empty;
    if (r->format == NOTES_FILE_DATABASE_SHOW) {
        if (!lines_next(&r->lines, &cells->raw))
            return false;
        row->line = r->lines.number;
        parse_show_row(r, row);
        return true;
    }
    do {
        if (!csv_next(&r->lines, r->survey->separator, cells))
            return false;
        is_comment = survey_is_comment(cells, r->survey->separator, r->survey->phones);
    } while (cells->line == r->survey->header.line ||
             (is_comment && !may_be_data(r, cells)));
    row->line = cells->line;
    if (is_comment)
        row->skipped =
            "it looks like a comment: to import it, put its first cell in quotes";
    else
        parse_table_row(r, row);
    if (r->part > 0)
        r->lines = before; /* The line is read again for its next key. */
    return true;
}

bool notes_file_next(struct notes_file *r, struct notes_file_row *row)
{
    const char *name = r->options->name;

    while (read_row(r, row)) {
        if (name != NULL && row->name.len > 0 && strcmp(row->name.at, name) != 0) {
            if (strcasecmp(row->name.at, name) != 0)
                continue;
            row->error = NULL;
            row->finding = FINDING_NONE;
            row->skipped = "its name differs in upper and lower case";
        }
        if (row->skipped == NULL)
            validate_row(r, row);
        if (row->error != NULL && row->finding == FINDING_NONE) {
            row->finding = FINDING_MALFORMED;
            row->advice = row->error;
        }
        list_row_complete_key(r, row);
        return true;
    }
    return false;
}
