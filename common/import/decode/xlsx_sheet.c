#include "common/import/decode/xlsx_sheet.h"

#include <stdlib.h>
#include <string.h>

#include "common/base/array.h"
#include "common/base/minmax.h"
#include "common/import/decode/xlsx_number.h"
#include "common/request/key_shape.h"
#include "common/text/utf8.h"

enum { FORMAT_IDS = 65536, FORMAT_CODE_MAX = 255 };
/* A stray cell far to the right must not inflate a long sheet. Rows are padded beyond
 * this many columns only while that adds less than this many bytes. */
enum { PADDED_COLUMNS = 128, PADDING_BYTES = 32 * 1024 * 1024 };

enum cell_kind {
    CELL_NUMBER,
    CELL_SHARED,
    CELL_BOOLEAN,
    CELL_ERROR,
    CELL_INLINE,
    CELL_TEXT
};

struct cell {
    enum cell_kind kind;
    size_t column, style;
    bool has_formula, in_text;
    bool is_complete; /* it has its content, so ignore further text */
    bool in_phonetic; /* Japanese text may be followed by its pronunciation. */
    size_t len;
    char text[TEXT_BUFFER_CELL_MAX + 1];
};

/* NUL-terminated strings, found by their index. */
struct string_table {
    struct text_buffer bytes;
    uint32_t *offset;
    size_t count, capacity;
};

struct xlsx_sheet_reader {
    struct xml_archive *archive;
    bool from_1904;
    struct string_table strings;
    struct string_table styles; /* the format code of each cell style */
    char *custom_format[FORMAT_IDS];
    size_t custom_end; /* one more than the highest ID in `custom_format` */
    bool in_cell_styles;

    struct cell cell;
    struct text_buffer *csv; /* NULL while the shared strings are read */
    size_t row, next_column; /* the position in the sheet; rows are counted from 1 */
    size_t line, commas;     /* the position in `csv` */
    size_t width;            /* the most commas in any line */
};

static bool is(const char *name, const char *other)
{
    return strcmp(name, other) == 0;
}

static size_t number_attribute(const char **attributes, const char *name)
{
    return strtoul(xml_archive_attribute(attributes, name), NULL, 10);
}

/* Returns the error for an addition to `buffer` that has failed. */
static const char *error_of(const struct text_buffer *buffer)
{
    return buffer->is_full ? xml_archive_too_large : xml_archive_no_memory;
}

static void add_string(struct xlsx_sheet_reader *r, struct string_table *table,
                       const char *text)
{
    const size_t offset = table->bytes.len;

    text_buffer_add(&table->bytes, text, strlen(text) + 1);
    if (!table->bytes.failed &&
        ARRAY_RESERVE(table->offset, table->count, table->capacity))
        table->offset[table->count++] = (uint32_t)offset;
    else
        r->archive->error = error_of(&table->bytes);
}

static const char *string_at(const struct string_table *table, size_t index)
{
    return index < table->count ? table->bytes.text + table->offset[index] : NULL;
}

/* ---- text ---- */

/* Tracks the elements within a cell or a shared string. */
static void enter_or_leave(struct cell *cell, const char *name, bool entering)
{
    if (is(name, "v") || is(name, "t"))
        cell->in_text = entering;
    else if (is(name, "rPh"))
        cell->in_phonetic = entering;
    else if (is(name, "f"))
        cell->has_formula = true;
}

/* A cell may have both a value <v> and an inline string <is>. Its type says which counts,
 * and the other one is used only if that is missing. */
static void choose_content(struct cell *cell, const char *name)
{
    const bool is_inline = is(name, "is");

    if (!is_inline && !is(name, "v"))
        return;
    cell->is_complete = cell->len > 0 && is_inline != (cell->kind == CELL_INLINE);
    if (cell->is_complete)
        return;
    cell->len = 0;
    if (is_inline)
        cell->kind = CELL_INLINE;
}

static void on_text(void *arg, struct slice text)
{
    struct cell *cell = &((struct xlsx_sheet_reader *)arg)->cell;
    const size_t len = min_u64(text.len, TEXT_BUFFER_CELL_MAX - cell->len);

    if (cell->in_text && !cell->in_phonetic && !cell->is_complete) {
        memcpy(cell->text + cell->len, text.at, len);
        cell->len += len;
    }
}

/* Returns the collected text, with escapes such as _x000D_ decoded, and clears it. */
static const char *take_text(struct cell *cell)
{
    char *to = cell->text;

    cell->text[cell->len] = '\0';
    for (const char *at = cell->text; *at != '\0';) {
        const bool is_escape = at[0] == '_' && at[1] == 'x' &&
                               strspn(at + 2, SLICE_DIGITS "abcdefABCDEF") == 4 &&
                               at[6] == '_';
        const uint32_t c = is_escape ? (uint32_t)strtoul(at + 2, NULL, 16) : 0;

        if (c == 0 || (c >= 0xd800 && c <= 0xdfff)) {
            *to++ = *at++;
        } else {
            to += utf8_encode(c, to);
            at += strlen("_x000D_");
        }
    }
    *to = '\0';
    cell->len = 0;
    return cell->text;
}

/* ---- styles ---- */

/* The schema puts the custom formats first, and the styles of cells after all other <xf>. */
static void on_style(void *arg, const char *name, const char **attributes)
{
    struct xlsx_sheet_reader *r = arg;
    const size_t id = number_attribute(attributes, "numFmtId");
    const char *custom = id < FORMAT_IDS ? r->custom_format[id] : NULL;

    r->in_cell_styles |= is(name, "cellXfs");
    if (is(name, "numFmt") && id < FORMAT_IDS && custom == NULL) {
        r->custom_format[id] =
            strndup(xml_archive_attribute(attributes, "formatCode"), FORMAT_CODE_MAX);
        r->custom_end = max_u64(r->custom_end, id + 1);
        if (r->custom_format[id] == NULL)
            r->archive->error = xml_archive_no_memory;
    } else if (r->in_cell_styles && is(name, "xf")) {
        add_string(r, &r->styles,
                   custom != NULL ? custom : xlsx_number_builtin_format(id));
    }
}

/* ---- cells ---- */

static void start_cell(struct xlsx_sheet_reader *r, const char **attributes)
{
    const char *type = xml_archive_attribute(attributes, "t");
    struct cell *cell = &r->cell;
    size_t column = 0;

    for (const char *at = xml_archive_attribute(attributes, "r");
         *at >= 'A' && *at <= 'Z'; at++)
        column =
            min_u64(26 * column + (size_t)(*at - 'A') + 1, TEXT_BUFFER_COLUMNS_MAX + 1);
    cell->column = max_u64(column, r->next_column + 1) - 1;
    r->next_column = cell->column + 1;
    cell->style = number_attribute(attributes, "s");
    cell->has_formula = cell->is_complete = false;
    cell->len = 0;
    cell->kind = is(type, "") || is(type, "n") ? CELL_NUMBER
                 : is(type, "s")               ? CELL_SHARED
                 : is(type, "b")               ? CELL_BOOLEAN
                 : is(type, "e")               ? CELL_ERROR
                 : is(type, "inlineStr")       ? CELL_INLINE
                                               : CELL_TEXT;
}

/* Returns NULL if the cell refers to a string that does not exist. */
static const char *cell_value(struct xlsx_sheet_reader *r, char number[XLSX_NUMBER_SIZE])
{
    const struct cell *cell = &r->cell;
    const char *text = take_text(&r->cell), *format = string_at(&r->styles, cell->style);

    /* A formula that was never calculated must not pass for an empty cell. */
    if (*text == '\0' && cell->kind != CELL_ERROR)
        return cell->has_formula && cell->kind < CELL_INLINE ? XLSX_NO_RESULT : "";
    if (cell->kind == CELL_ERROR)
        return key_shape_is_error_value((struct slice){text, strlen(text)}) ? text
                                                                            : "#ERROR!";
    if (cell->kind == CELL_SHARED)
        return string_at(&r->strings, strtoul(text, NULL, 10));
    if (cell->kind == CELL_BOOLEAN)
        return is(text, "0") || is(text, "false") ? "FALSE" : "TRUE";
    return cell->kind == CELL_NUMBER &&
                   xlsx_number_format(text, format != NULL ? format : "", r->from_1904,
                                      number)
               ? number
               : text;
}

static void end_cell(struct xlsx_sheet_reader *r)
{
    char number[XLSX_NUMBER_SIZE];
    const char *value = cell_value(r, number);

    if (value == NULL)
        r->archive->error = xml_archive_damaged;
    if (value == NULL || *value == '\0')
        return;
    if (r->row > r->line) {
        text_buffer_repeat(r->csv, '\n', r->row - r->line);
        r->line = r->row;
        r->commas = 0;
    }
    if (r->cell.column > r->commas) {
        text_buffer_repeat(r->csv, ',', r->cell.column - r->commas);
        r->commas = r->cell.column;
    }
    if (r->commas < TEXT_BUFFER_COLUMNS_MAX)
        r->width = max_u64(r->width, r->commas);
    text_buffer_add_cell(r->csv, (struct slice){value, strlen(value)});
    if (r->csv->failed)
        r->archive->error = error_of(r->csv);
}

/* These handlers also read the shared strings, which have the same elements as inline ones. */
static void on_start(void *arg, const char *name, const char **attributes)
{
    struct xlsx_sheet_reader *r = arg;

    if (is(name, "c")) {
        start_cell(r, attributes);
    } else if (is(name, "row")) {
        r->row =
            max_u64(min_u64(number_attribute(attributes, "r"), INT32_MAX), r->row + 1);
        r->next_column = 0;
    } else {
        choose_content(&r->cell, name);
        enter_or_leave(&r->cell, name, true);
    }
}

static void on_end(void *arg, const char *name)
{
    struct xlsx_sheet_reader *r = arg;

    if (r->csv != NULL && is(name, "c"))
        end_cell(r);
    else if (r->csv == NULL && is(name, "si"))
        add_string(r, &r->strings, take_text(&r->cell));
    else
        enter_or_leave(&r->cell, name, false);
}

/* Gives all rows the same number of cells, as a spreadsheet does when it saves CSV. */
static void pad_rows(struct slice rows, size_t width, struct text_buffer *csv)
{
    while (rows.len > 0 && !csv->failed) {
        size_t len = 0, commas = 0;

        for (bool quoted = false; len < rows.len && rows.at[len] != '\n'; len++) {
            quoted ^= rows.at[len] == '"';
            commas += !quoted && rows.at[len] == ',';
        }
        text_buffer_add(csv, rows.at, len);
        text_buffer_repeat(csv, ',', len > 0 && commas < width ? width - commas : 0);
        text_buffer_add(csv, "\n", 1);
        rows = slice_from(rows, len + (len < rows.len));
    }
}

/* ---- the reader ---- */

struct xlsx_sheet_reader *xlsx_sheet_open(struct xml_archive *archive,
                                          const char *strings, const char *styles,
                                          bool from_1904)
{
    static const struct xml_handlers on_strings = {on_start, on_end, on_text, true},
                                     on_styles = {on_style, NULL, NULL, true};
    struct xlsx_sheet_reader *r = calloc(1, sizeof *r);

    if (r == NULL) {
        archive->error = xml_archive_no_memory;
        return NULL;
    }
    r->archive = archive;
    r->from_1904 = from_1904;
    r->strings.bytes.max = r->styles.bytes.max = XML_ARCHIVE_UNPACKED_MAX;
    xml_archive_parse(archive, strings, &on_strings, r);
    xml_archive_parse(archive, styles, &on_styles, r);
    return r;
}

void xlsx_sheet_read(struct xlsx_sheet_reader *r, const char *path,
                     struct text_buffer *csv)
{
    static const struct xml_handlers handlers = {on_start, on_end, on_text, false};
    struct text_buffer rows = {.max = XML_ARCHIVE_UNPACKED_MAX};

    r->csv = &rows;
    r->row = r->next_column = r->commas = r->width = 0;
    r->line = 1;
    xml_archive_parse(r->archive, path, &handlers, r);
    r->csv = NULL;
    if (r->archive->error == NULL)
        pad_rows((struct slice){rows.text, rows.len},
                 min_u64(r->width, max_u64(PADDED_COLUMNS, PADDING_BYTES / r->line)),
                 csv);
    if (csv->failed)
        r->archive->error = error_of(csv);
    free(rows.text);
}

void xlsx_sheet_close(struct xlsx_sheet_reader *r)
{
    if (r == NULL)
        return;
    for (size_t i = 0; i < r->custom_end; i++)
        free(r->custom_format[i]);
    free(r->strings.bytes.text);
    free(r->strings.offset);
    free(r->styles.bytes.text);
    free(r->styles.offset);
    free(r);
}
