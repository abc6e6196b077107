#include "common/import/notes_file.h"

#include <stdio.h>
#include <string.h>
#include <strings.h>

#include "common/import/column_titles.h"
#include "common/import/decode/xlsx_number.h"
#include "common/request/key.h"
#include "common/request/key_shape.h"
#include "common/text/name.h"
#include "common/text/phone.h"
#include "common/text/utf8.h"

static const struct slice empty = {"", 0}, one = {"1", 1};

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

    while (csv_next(&lines, r->columns.table.separator, &row)) {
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
    if (columns->rows == 0 && columns->header_line != 0)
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

bool notes_file_init(struct notes_file *r, const struct import_options *options,
                     struct slice text, const struct stored_lookup *stored,
                     struct import_refusal *refusal)
{
    struct lines ahead = lines_of(text.at, text.len);
    struct slice line;

    *r = (struct notes_file){.lines = ahead, .options = options, .stored = *stored};
    if (!lines_next(&ahead, &line))
        return import_refuse(refusal, "the file contains no notes");
    if (!is_database_show(r->lines))
        return columns_detect(&r->columns, r->lines, options, stored, refusal) &&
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

    path = slice_from(path, 1);
    slash = slice_find(path, "/");
    row->name = copy_text((struct slice){path.at, slash}, &to);
    if (slash < path.len)
        row->of = copy_text(slice_from(path, slash + 1), &to);
    row->value = copy_text(value, &to);
    /* Asterisk's BLACKLIST() tests only whether the key exists. */
    if (value.len == 0 && strcmp(row->name.at, "blacklist") == 0)
        row->value = one;
}

static void parse_show_row(struct notes_file *r, struct notes_file_row *row)
{
    const struct slice line = row->cells.raw;
    struct slice path, value;

    if (line.len > NOTES_FILE_TEXT_MAX) {
        row->error = "the line is too long";
    } else if (lines_split_astdb(line, &path, &value)) {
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

    if (line.len > NOTES_FILE_TEXT_MAX)
        row->error = "the line is too long";
    /* By default sqlite3 quotes nothing, so the value is the rest of the line. */
    else if (r->columns.table.separator == '|' && line.at[0] == '/' && bar < line.len)
        set_astdb_entry(row, slice_trim((struct slice){line.at, bar}),
                        slice_trim(slice_from(line, bar + 1)));
    else if (row->cells.used <= 2 && row->cells.count >= 2 &&
             row->cells.cell[0].at[0] == '/')
        set_astdb_entry(row, row->cells.cell[0], row->cells.cell[1]);
    else
        row->error = "expected an AstDB path and a value, as printed by sqlite3 -csv";
}

/* ---- lists and exports ---- */

static void reject(struct notes_file_row *row, enum finding_kind kind, const char *error)
{
    row->finding = kind;
    row->error = error;
}

static void reject_key(struct notes_file_row *row, const char *why)
{
    snprintf(row->message, sizeof row->message, "%.*s %s",
             (int)text_cut(row->of.at, row->of.len, 64), row->of.at, why);
    reject(row, FINDING_NOT_A_KEY, row->message);
}

static const char several_error[] =
    "is more than a number: use --keys phone to store each number, or put the same separator between key and value on every line";
static const char range_error[] =
    "is a range or a list, which cannot be stored: give each number or prefix a line of its own. If it is one key, use --keys as-is";

/* Removes the comment from "0305550101 # lottery". */
static void strip_comment(struct notes_file_row *row, struct slice value)
{
    const size_t hash = slice_find(row->of, "#");
    const struct slice key = slice_trim((struct slice){row->of.at, hash});

    if (hash == row->of.len || key.len == hash || !key_shape_is_number(key))
        return;
    row->cells.text[key.at + key.len - row->cells.text] = '\0';
    row->of = key;
    row->value = value;
    row->until = empty;
    row->error = NULL;
}

/* Finds text that has strayed into a list of numbers, such as a subheading or a total. */
static void check_among_numbers(const struct notes_file *r, struct notes_file_row *row,
                                bool is_main)
{
    const struct slice key = row->of;
    const bool is_titled = r->columns.key_title == TITLE_NUMBER;
    bool is_label;

    if (!r->columns.numbers || (r->options->key != NULL && is_main) ||
        key_shape_is_number(key) || slice_equals(key, "*") ||
        key.at[key.len - 1] == '>' || key_shape_check(key) != NULL)
        return;
    is_label = (row->cells.filled == 1 &&
                (slice_has_any(key, " [") || key.at[key.len - 1] == ':')) ||
               (key_shape_is_name(key) && column_titles_is_sum_label(key));
    if (is_titled && (slice_equals(key, "dest") || slice_equals(key, "blocked"))) {
        row->skipped = "it is a setting of FreePBX's blacklist";
    } else if (slice_has_any(key, SLICE_DIGITS)) {
        if (is_label)
            reject_key(
                row,
                "is not a number, unlike the other keys: to store it, use --key-column");
    } else if (is_label || is_titled) {
        row->skipped = "its key is not a number, unlike the others";
        row->finding = FINDING_WORD;
    }
}

static void append_to_key(struct notes_file_row *row, struct slice text)
{
    memmove(row->key, row->of.at, row->of.len);
    memcpy(row->key + row->of.len, text.at, text.len);
    row->of = (struct slice){row->key, row->of.len + text.len};
    row->key[row->of.len] = '\0';
}

/* Sets the key to its cells, with `glue` of up to one byte between them. */
static void join_cells(const struct columns *columns, struct notes_file_row *row,
                       struct slice glue)
{
    row->of = key_shape_clean(csv_cell(&row->cells, columns->key.at[0]), row->key);
    for (size_t i = 1; i < columns->key.count; i++) {
        append_to_key(row, glue);
        append_to_key(row, csv_cell(&row->cells, columns->key.at[i]));
    }
}

/* Returns true if the key was joined from a country code and a number with its leading 0. */
static bool joins_trunk_prefix(const struct notes_file *r,
                               const struct notes_file_row *row)
{
    char number[PHONE_SIZE];

    return slice_starts_with(csv_cell(&row->cells, r->columns.key.at[1]), "0") &&
           voter_parse_number(row->of.at, row->of.len, r->options->country, number) ==
               VOTER_NUMBER_PLAIN &&
           phone_has_trunk_zero(number);
}

static void join_key(const struct notes_file *r, struct notes_file_row *row)
{
    const struct columns *columns = &r->columns;
    size_t phones = key_shape_is_phone(row->of);
    bool complete = row->of.len > 0;
    const char *why = NULL;

    for (size_t i = 1; i < columns->key.count; i++) {
        const struct slice part = csv_cell(&row->cells, columns->key.at[i]);

        /* In a rate deck, the row without a city code has the rate of the country. */
        complete = complete && (part.len > 0 || r->options->prefixes);
        if (key_shape_is_error_value(part))
            why = "contains a spreadsheet's error value: correct the cell";
        else if (r->options->prefixes && key_cell_is_code_range(part) &&
                 !import_keys_are(r->options, "as-is"))
            why = range_error;
        csv_join_lines(&row->cells, part);
        phones += key_shape_is_phone(part);
    }
    join_cells(columns, row, empty);
    if (row->of.len == 0)
        return;
    if (!complete) {
        row->error = "a part of the key is missing";
    } else if (why != NULL) {
        reject_key(row, why);
    } else if (phones > 1) {
        row->error =
            "the key would join two whole numbers: name the second column with --extra-keys";
    } else if (!key_is_phone(row->of.at, row->of.len, r->options->country)) {
        /* To the node, 212-555-0100 is a phone number, but 212555-0100 is text. */
        join_cells(columns, row, (struct slice){"-", 1});
        if (!key_is_phone(row->of.at, row->of.len, r->options->country))
            join_cells(columns, row, empty);
    }
    if (row->error == NULL && joins_trunk_prefix(r, row))
        reject_key(
            row,
            "has a 0 after its country code, and would match no caller: remove the 0");
}

static void join_value(const struct columns *columns, struct notes_file_row *row)
{
    char *to = row->joined;

    for (size_t i = 0; i < columns->value.count; i++) {
        const struct slice cell = csv_cell(&row->cells, columns->value.at[i]);

        if (cell.len > 0 && to > row->joined)
            *to++ = ' ';
        to = mempcpy(to, cell.at, cell.len);
    }
    *to = '\0';
    row->value = (struct slice){row->joined, (size_t)(to - row->joined)};
}

struct row_keys {
    unsigned count;
    bool has_main; /* key[0] is in the key columns, and not one of the extra keys */
    struct slice key[NOTES_FILE_PARTS_MAX];
};

static void add_keys(const struct notes_file *r, struct row_keys *keys, struct slice cell)
{
    /* Leave a place for each further column. A cell that may have been cut is not split. */
    const bool may_split = cell.len + UTF8_BYTES_MAX <= CSV_CELL_MAX;

    while (cell.len > 0 && may_split &&
           keys->count + 1 + r->columns.extra_keys.count < NOTES_FILE_PARTS_MAX)
        keys->key[keys->count++] = key_cell_take(
            &cell, import_keys_are(r->options, "phone"), r->options->country);
    if (cell.len > 0)
        keys->key[keys->count++] = cell;
}

/* Lists the keys of a row that are not empty. A joined key is listed as its first cell. */
static void find_keys(const struct notes_file *r, const struct csv_row *cells,
                      struct row_keys *keys)
{
    const struct columns *columns = &r->columns;
    const struct slice first = csv_cell(cells, columns->key.at[0]);

    keys->count = 0;
    if (columns->key.count == 1)
        add_keys(r, keys, first);
    for (size_t i = 0; i < columns->key.count && keys->count == 0; i++)
        if (csv_cell(cells, columns->key.at[i]).len > 0)
            keys->key[keys->count++] = first;
    keys->has_main = keys->count > 0;
    for (size_t i = 0; i < columns->extra_keys.count; i++)
        add_keys(r, keys, csv_cell(cells, columns->extra_keys.at[i]));
}

static bool has_error_value(const struct columns *columns, const struct csv_row *cells)
{
    for (size_t i = 0; i < columns->value.count; i++)
        if (key_shape_is_error_value(csv_cell(cells, columns->value.at[i])))
            return true;
    return false;
}

/* An error value counts as an empty cell, except that it never replaces a stored value.
 * `fallback` is empty if the row needs a value. */
static void replace_error_value(const struct notes_file *r, struct notes_file_row *row,
                                struct slice fallback)
{
    struct slice stored;

    if (fallback.len == 0 || r->options->list_unknown) {
        snprintf(
            row->message, sizeof row->message, "the value is %s",
            strstr(row->value.at, XLSX_NO_RESULT) != NULL
                ? "a formula without a result: open the workbook in a spreadsheet, and save it"
                : "a spreadsheet's error value, such as #N/A: correct the cell");
        reject(row, FINDING_NO_VALUE, row->message);
        return;
    }
    stored = r->stored.find(r->stored.arg, row->of).value;
    *(char *)mempcpy(row->joined, stored.at, stored.len) = '\0';
    row->value = stored.len > 0 ? (struct slice){row->joined, stored.len} : fallback;
    row->finding = FINDING_ERROR_VALUE;
}

/* Returns the value of a row that has none, or an empty string if it needs one. */
static struct slice default_value(const struct notes_file *r, const struct csv_row *cells)
{
    const char *given = r->options->default_value;

    if (given != NULL)
        return (struct slice){given, strlen(given)};
    return r->columns.value_optional || cells->count == 1 ? one : empty;
}

/* A tab becomes a space. So does a line break, unless two stray quotation marks may enclose whole rows. */
static void join_value_lines(const struct columns *columns, struct notes_file_row *row)
{
    for (size_t i = 0; i < columns->value.count; i++) {
        const struct slice cell = csv_cell(&row->cells, columns->value.at[i]);

        if (!slice_has_any(cell, "\n\t"))
            continue;
        for (size_t at = 0; at < cell.len; at++)
            if (cell.at[at] == '\t')
                row->cells.text[cell.at + at - row->cells.text] = ' ';
        if (slice_has_any(row->cells.raw, "\r\n") &&
            csv_hides_rows(cell, columns->table.separator))
            row->error =
                "its quoted value seems to contain further rows: check the quotation marks";
        csv_join_lines(&row->cells, cell);
    }
}

static void parse_list_row(struct notes_file *r, struct notes_file_row *row)
{
    const struct columns *columns = &r->columns;
    const char *given = r->options->default_value;
    const struct slice fallback =
        given != NULL ? (struct slice){given, strlen(given)} : one;
    struct row_keys keys;
    bool is_main;

    row->name = (struct slice){r->options->name, strlen(r->options->name)};
    find_keys(r, &row->cells, &keys);
    row->part = r->part;
    r->part = row->error == NULL && row->part + 1 < keys.count ? row->part + 1 : 0;
    is_main = row->part == 0 && keys.has_main;
    if (columns->value.count > 1)
        join_value(columns, row);
    if (row->value.len == 0)
        row->value = default_value(r, &row->cells);
    if (row->part < keys.count && keys.key[row->part].len > 0) {
        row->of = keys.key[row->part];
        csv_join_lines(&row->cells, row->of);
        if (!is_main || columns->key.count == 1)
            row->of = key_cell_without_extension(row->of);
        row->cells.text[row->of.at + row->of.len - row->cells.text] = '\0';
    }
    if (is_main && columns->key.at[0] == 0 && columns->key.count == 1 &&
        !row->cells.quoted[0])
        strip_comment(row, fallback);
    row->of = key_shape_clean(row->of, row->key);
    if (is_main && columns->key.count > 1)
        join_key(r, row);
    if (row->error == NULL && row->of.len == 0) {
        row->skipped = "there is no key";
        row->finding = FINDING_NO_KEY;
    } else if (row->error == NULL) {
        check_among_numbers(r, row, is_main);
    }
}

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

static void parse_table_row(struct notes_file *r, struct notes_file_row *row)
{
    const struct columns *columns = &r->columns;
    const struct csv_row *cells = &row->cells;

    if (cells->error != NULL) {
        row->error = cells->error;
    } else if (row->line <= columns->table.data.number) {
        row->skipped = "it is a heading";
    } else if (cells->raw.len == columns->table.header.len &&
               memcmp(cells->raw.at, columns->table.header.at, cells->raw.len) == 0) {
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
        if (cells->used > columns->width)
            row->error =
                "too many columns: put a value that contains the separator in quotes";
        join_value_lines(columns, row);
        if (r->format == NOTES_FILE_LIST)
            parse_list_row(r, row);
        if (row->skipped != NULL || is_verbatim(r, cells))
            return;
        /* In a single column, the comma of 4,93012E+11 looks like a separator. */
        if (key_shape_is_mangled_key(row->of) || is_mangled_prefix(r, row->of) ||
            (slice_has_any(cells->raw, "E") && key_shape_is_mangled(cells->raw)))
            reject(row, FINDING_DAMAGED, key_shape_mangled_error);
        else if (row->error == NULL && key_shape_is_mangled(row->value))
            reject(row, FINDING_NO_VALUE, key_shape_mangled_error);
        else if (row->error == NULL && has_error_value(columns, cells))
            replace_error_value(
                r, row, r->format == NOTES_FILE_LIST ? default_value(r, cells) : empty);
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

static void reject_invalid_key(const struct notes_file *r, struct notes_file_row *row)
{
    row->numbers = key_cell_count(row->of, r->options->country);
    reject_key(row, row->numbers == KEY_CELL_SEVERAL ? several_error
                                                     : key_shape_check(row->of));
}

static void validate_row(const struct notes_file *r, struct notes_file_row *row)
{
    if (has_nul(row))
        row->error = "it contains a NUL byte";
    else if (!is_utf8(row))
        row->error = "it is not UTF-8: save the file as UTF-8";
    else if (row->error != NULL)
        return;
    else if (row->name.len == 0)
        row->error = "there is no name";
    else if (!is_verbatim(r, &row->cells) && key_shape_check(row->of) != NULL)
        reject_invalid_key(r, row);
    else if (row->value.len == 0)
        reject(row, FINDING_NO_VALUE, "there is no value");
    else if (row->finding == FINDING_NONE && r->columns.value_title == TITLE_NAME &&
             r->columns.numbers && row->value.at == one.at)
        row->finding = FINDING_NO_NAME; /* A phone book would display the 1. */
    else if (row->finding == FINDING_NONE && !is_verbatim(r, &row->cells))
        row->detail = find_lookalike(r, row);
    if (row->detail != NULL)
        row->finding = FINDING_LOOKALIKE;
}

/* Returns true for a comment that is also a valid row, such as "#1 Pizza,0305550101". */
static bool may_be_data(const struct columns *columns, const struct csv_row *cells)
{
    return columns->key.at[0] != 0 && cells->line > columns->table.data.number &&
           key_shape_is_number(csv_cell(cells, columns->key.at[0]));
}

static bool read_row(struct notes_file *r, struct notes_file_row *row)
{
    const struct lines before = r->lines;
    struct csv_row *cells = &row->cells;
    bool is_comment;

    row->name = row->of = row->value = row->until = empty;
    row->error = row->skipped = row->detail = NULL;
    row->finding = FINDING_NONE;
    row->numbers = KEY_CELL_ONE;
    row->part = 0;
    if (r->format == NOTES_FILE_DATABASE_SHOW) {
        if (!lines_next(&r->lines, &cells->raw))
            return false;
        row->line = r->lines.number;
        parse_show_row(r, row);
        return true;
    }
    do {
        if (!csv_next(&r->lines, r->columns.table.separator, cells))
            return false;
        is_comment =
            survey_is_comment(cells, r->columns.table.separator, r->columns.phones);
    } while (cells->line == r->columns.header_line ||
             (is_comment && !may_be_data(&r->columns, cells)));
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

/* Applies the options prepend and prefixes. */
static struct slice extend_key(const struct import_options *options, struct slice cell,
                               char buffer[NOTES_FILE_KEY_SIZE])
{
    const bool is_bare =
        options->prepend != NULL && strcmp(options->prepend, "none") != 0 &&
        slice_span(slice_from(cell, slice_span(cell, "(")), "123456789") > 0 &&
        (key_shape_is_number(cell) ||
         (key_shape_is_date(cell) && import_keys_are(options, "phone")));
    const bool needs_star =
        options->prefixes && cell.len > 0 && cell.at[cell.len - 1] != '*';
    const char *head = is_bare ? options->prepend : "";
    const size_t head_len = strlen(head);

    if (!is_bare && !needs_star)
        return cell;
    memmove(buffer + head_len, cell.at, cell.len);
    stpcpy((char *)mempcpy(buffer, head, head_len) + cell.len, needs_star ? "*" : "");
    return (struct slice){buffer, head_len + cell.len + needs_star};
}

static struct slice drop_punctuation(const struct import_options *options,
                                     struct slice key, char buffer[NOTES_FILE_KEY_SIZE])
{
    char text[KEY_CELL_DIGITS_SIZE];
    const struct slice digits =
        import_keys_are(options, "phone") ? key_cell_digits(key, text) : empty;

    if (digits.len == 0 || !slice_has_any(digits, SLICE_DIGITS) ||
        key_is_phone(key.at, key.len, options->country))
        return key;
    memcpy(buffer, digits.at, digits.len + 1);
    return (struct slice){buffer, digits.len};
}

struct slice notes_file_complete_key(const struct import_options *options,
                                     struct slice cell, char buffer[NOTES_FILE_KEY_SIZE])
{
    return drop_punctuation(options, extend_key(options, cell, buffer), buffer);
}

/* Refuses a key in which the digits of two numbers would be run together. One that is stored
 * as text may be what a dialplan looks up, such as a caller and a DID with a slash. */
static void count_numbers(const struct import_options *options,
                          struct notes_file_row *row)
{
    row->numbers = key_cell_count(row->of, options->country);
    if (row->numbers >= KEY_CELL_RANGE &&
        (import_keys_are(options, "phone") ||
         key_is_phone(row->of.at, row->of.len, options->country)))
        reject_key(row, range_error);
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
        if (row->error != NULL && row->finding == FINDING_NONE)
            row->finding = FINDING_MALFORMED;
        row->of = extend_key(r->options, row->of, row->key);
        if (r->format == NOTES_FILE_LIST && row->error == NULL && row->skipped == NULL &&
            !import_keys_are(r->options, "as-is"))
            count_numbers(r->options, row);
        if (row->numbers == KEY_CELL_ONE)
            row->of = drop_punctuation(r->options, row->of, row->key);
        return true;
    }
    return false;
}
