#include "common/import/decode/xlsx.h"

#include <stdio.h>
#include <string.h>

#include "common/base/array.h"
#include "common/import/decode/xlsx_sheet.h"
#include "common/text/decimal.h"
#include "common/text/name.h"

enum { SHEETS_MAX = 1000, RELATIONSHIPS_MAX = 10 * SHEETS_MAX };
enum { PATH_SIZE = sizeof((struct xlsx_sheet_entry *)NULL)->path };

struct workbook {
    struct xml_archive archive;
    struct xlsx_sheets *sheets;
    char path[PATH_SIZE], strings[PATH_SIZE], styles[PATH_SIZE]; /* "" if there is none */
    size_t directory_len; /* of `path`, including the last slash */
    size_t relationships;
    bool from_1904;
};

static void copy_text(char *to, size_t size, const char *text)
{
    snprintf(to, size, "%.*s", (int)text_cut(text, strlen(text), size - 1), text);
}

/* ---- the files of a workbook ---- */

/* The namespace of a relationship's type differs in strict and transitional workbooks. */
static bool has_type(const char **attributes, const char *type)
{
    const char *slash = strrchr(xml_archive_attribute(attributes, "Type"), '/');

    return slash != NULL && strcmp(slash + 1, type) == 0;
}

static void resolve_target(const struct workbook *book, const char **attributes,
                           char path[PATH_SIZE])
{
    const char *target = xml_archive_attribute(attributes, "Target");
    const size_t kept = *target == '/' ? 0 : book->directory_len;

    memmove(path, book->path, kept);
    copy_text(path + kept, PATH_SIZE - kept, target + (*target == '/'));
}

/* The package links to the workbook, and the workbook to its other files. */
static void on_link(void *arg, const char *name, const char **attributes)
{
    struct workbook *book = arg;
    const char *id = xml_archive_attribute(attributes, "Id");

    if (strcmp(name, "Relationship") != 0)
        return;
    if (++book->relationships > RELATIONSHIPS_MAX)
        book->archive.error =
            "too large: a workbook may refer to 10000 parts" XML_ARCHIVE_ADVICE;
    else if (book->sheets->count == 0 && has_type(attributes, "officeDocument"))
        resolve_target(book, attributes, book->path);
    else if (has_type(attributes, "sharedStrings"))
        resolve_target(book, attributes, book->strings);
    else if (has_type(attributes, "styles"))
        resolve_target(book, attributes, book->styles);
    else if (has_type(attributes, "worksheet"))
        for (size_t i = 0; i < book->sheets->count; i++)
            if (strcmp(book->sheets->at[i].id, id) == 0)
                resolve_target(book, attributes, book->sheets->at[i].path);
}

static void add_sheet(struct workbook *book, const char **attributes)
{
    const char *state = xml_archive_attribute(attributes, "state");
    struct xlsx_sheets *sheets = book->sheets;
    struct xlsx_sheet_entry *sheet;

    if (sheets->count == SHEETS_MAX ||
        !ARRAY_RESERVE(sheets->at, sheets->count, sheets->capacity)) {
        book->archive.error =
            sheets->count == SHEETS_MAX
                ? "too large: a workbook may have 1000 sheets" XML_ARCHIVE_ADVICE
                : xml_archive_no_memory;
        return;
    }
    sheet = &sheets->at[sheets->count++];
    *sheet = (struct xlsx_sheet_entry){.hidden = *state != '\0' &&
                                                 strcmp(state, "visible") != 0};
    copy_text(sheet->name, sizeof sheet->name, xml_archive_attribute(attributes, "name"));
    copy_text(sheet->id, sizeof sheet->id, xml_archive_attribute(attributes, "id"));
}

static void on_workbook(void *arg, const char *name, const char **attributes)
{
    struct workbook *book = arg;
    const char *from_1904 = xml_archive_attribute(attributes, "date1904");

    if (strcmp(name, "sheet") == 0)
        add_sheet(book, attributes);
    else if (strcmp(name, "workbookPr") == 0)
        book->from_1904 |= strcmp(from_1904, "1") == 0 || strcmp(from_1904, "true") == 0;
}

/* Finds no sheets in other archives, such as .ods, .xlsb or .docx. */
static void find_sheets(struct workbook *book)
{
    static const char package_links[] = "_rels/.rels";
    char links[PATH_SIZE + PATH_SIZE + sizeof package_links];
    const char *slash;

    xml_archive_parse(&book->archive, package_links,
                      &(struct xml_handlers){on_link, .is_optional = true}, book);
    if (strstr(book->path, ".xml") == NULL)
        return;
    xml_archive_parse(&book->archive, book->path,
                      &(struct xml_handlers){.start = on_workbook}, book);
    slash = strrchr(book->path, '/');
    book->directory_len = slash != NULL ? (size_t)(slash + 1 - book->path) : 0;
    snprintf(links, sizeof links, "%.*s_rels/%s.rels", (int)book->directory_len,
             book->path, book->path + book->directory_len);
    if (book->sheets->count > 0)
        xml_archive_parse(&book->archive, links, &(struct xml_handlers){.start = on_link},
                          book);
}

/* ---- choosing a sheet ---- */

/* Returns sheets->count if there is no such sheet. */
static size_t find_choice(const struct xlsx_sheets *sheets, const char *choice)
{
    const struct slice text = {choice, strlen(choice)};
    uint64_t number;
    size_t i = 0;

    if (decimal_parse(text.at, text.len, SHEETS_MAX, &number) && number > 0 &&
        number <= sheets->count)
        return number - 1;
    while (i < sheets->count && !slice_equals(text, sheets->at[i].name))
        i++;
    return i;
}

static void convert_sheet(struct workbook *book, const char *choice,
                          struct text_buffer *csv)
{
    struct xlsx_sheets *sheets = book->sheets;
    const size_t wanted = choice != NULL ? find_choice(sheets, choice) : 0;
    struct xlsx_sheet_reader *reader =
        xlsx_sheet_open(&book->archive, book->strings, book->styles, book->from_1904);

    for (size_t i = 0; reader != NULL && i < sheets->count && csv->len == 0; i++)
        if (sheets->at[i].path[0] != '\0' &&
            (choice != NULL ? i == wanted : !sheets->at[i].hidden)) {
            sheets->chosen = i;
            xlsx_sheet_read(reader, sheets->at[i].path, csv);
        }
    xlsx_sheet_close(reader);
}

bool xlsx_is_archive(struct slice bytes)
{
    return bytes.len >= 4 && memcmp(bytes.at, "PK\3\4", 4) == 0;
}

void xlsx_list_sheets(const struct xlsx_sheets *sheets, char *text, size_t size)
{
    size_t len = 0;

    *text = '\0';
    for (size_t i = 0; i < sheets->count && len < size; i++)
        len += (size_t)snprintf(text + len, size - len, "%s%zu \"%s\"", i > 0 ? ", " : "",
                                i + 1, sheets->at[i].name);
}

const char *xlsx_to_csv(struct slice bytes, const char *choice,
                        struct xlsx_sheets *sheets, struct text_buffer *csv)
{
    struct workbook book = {.sheets = sheets};
    char names[XLSX_LIST_SIZE];

    xml_archive_open(&book.archive, bytes);
    find_sheets(&book);
    convert_sheet(&book, choice, csv);
    xml_archive_close(&book.archive);
    if (book.archive.error != NULL)
        return book.archive.error;
    if (sheets->count == 0)
        return "an archive, or a workbook in a format such as .ods: unpack it, or save it "
               "as .xlsx or CSV";
    if (csv->len > 0)
        return NULL;
    if (choice == NULL)
        return "a workbook whose visible sheets are empty";
    xlsx_list_sheets(sheets, names, sizeof names);
    snprintf(sheets->error, sizeof sheets->error,
             "a workbook whose sheet \"%.64s\" %s. It has %s", choice,
             find_choice(sheets, choice) < sheets->count ? "is empty" : "does not exist",
             names);
    return sheets->error;
}
