#include "common/import/decode/file_type.h"

#include <string.h>

#include "common/base/minmax.h"
#include "common/import/decode/sql.h"
#include "common/text/slice.h"

static const char
    workbook[] = "a workbook in the old .xls format, or one with a password: save "
                 "it as .xlsx without a password, or as CSV",
    compressed[] = "compressed: decompress it first",
    query[] = "an SQL dump or a formatted query result: export the rows as "
              "CSV, with sqlite3 -csv or mysql --batch",
    download[] = "a web page or XML, not a list: if it was downloaded, the "
                 "server may have sent an error page",
    phone_book[] =
        "an XML phone book, which cannot be imported: export the contacts as CSV or vCard";

static const struct {
    const char *prefix, *what;
} signatures[] = {
    {"\xd0\xcf\x11\xe0", workbook},
    {"\x1f\x8b", compressed}, /* gzip */
    {"\xfd\x37zXZ", compressed},
    {"\x28\xb5\x2f\xfd", compressed}, /* zstd */
    {"SQLite format 3",
     "an SQLite database: import the output of a query, such as sqlite3 -csv "
     "astdb.sqlite3 'SELECT key, value FROM astdb'"},
    {"%PDF-", "a PDF document: import a CSV file"},
    {"{\\rtf", "an RTF document: save it as plain text"},
    {"HTTP/1.", "an HTTP response with its headers: download only the body"},
    {"HTTP/2 ", "an HTTP response with its headers: download only the body"},
    {"PRAGMA foreign_keys", query},
    {"BEGIN TRANSACTION;", query},
    {"INSERT INTO ", query},
    {"-- MySQL dump", query},
    {"-- MariaDB dump", query},
    {"/*M!", query},
    {"+--", query},
    {"\xe2\x94\x8c", query}, /* the corner of a box */
    {"key = /", query},
    {"'/", query},
};

/* Returns true for "<html>" or "<div class=...>", but not for "<sip:201@pbx>". */
static bool starts_with_tag(struct slice text)
{
    size_t at = 1;

    if (text.len < 3 || text.at[0] != '<')
        return false;
    while (at < text.len &&
           (((text.at[at] | 0x20) >= 'a' && (text.at[at] | 0x20) <= 'z') ||
            text.at[at] == '_'))
        at++;
    return at > 1 && slice_span(slice_from(text, at), " >/\r\n123456") > 0;
}

static bool contains(struct slice text, const char *word)
{
    for (; text.len > 0; text = slice_from(text, 1))
        if (slice_starts_with(text, word))
            return true;
    return false;
}

/* Phones and routers each have their own schema, but name their elements alike:
 * <YealinkIPPhoneDirectory>, <AddressBook>, <phonebooks>, <tbook>. */
static bool is_phone_book(struct slice text)
{
    enum { SAMPLE = 4096 };
    static const char *const words[] = {"phone", "book", "directory", "contact", "vcard"};

    text.len = min_u64(text.len, SAMPLE);
    while (slice_has_any(text, "<")) {
        struct slice name;

        text = slice_from(text, slice_find(text, "<") + 1);
        name = (struct slice){text.at, slice_find(text, " \t\r\n<>")};
        if (slice_equals(name, "html") || contains(name, "error"))
            return false;
        for (size_t i = 0; i < sizeof words / sizeof *words; i++)
            if (contains(name, words[i]))
                return true;
    }
    return false;
}

static bool is_json(struct slice text)
{
    struct slice rest;

    if (slice_span(text, "{[") == 0)
        return false;
    rest = slice_from(text, 1);
    rest = slice_from(rest, slice_span(rest, " \t\r\n"));
    return slice_span(rest, "\"{[]}") > 0;
}

/* A single NUL byte is damage, which is reported for its line. */
static bool is_binary(struct slice text)
{
    enum { SAMPLE = 512, CONTROL_MAX = 8 };
    size_t control = 0;

    for (size_t i = 0; i < min_u64(text.len, SAMPLE); i++)
        control += (unsigned char)text.at[i] < '\t';
    return control > CONTROL_MAX;
}

const char *file_type_check(const char *text, size_t len)
{
    struct slice start = {text, len};

    if (slice_starts_with(start, "\xef\xbb\xbf"))
        start = slice_from(start, 3);
    start = slice_from(start, slice_span(start, " \t\r\n"));
    for (size_t i = 0; i < sizeof signatures / sizeof *signatures; i++)
        if (slice_starts_with(start, signatures[i].prefix))
            return signatures[i].what;
    if (slice_starts_with(start, "<!") || slice_starts_with(start, "<?") ||
        starts_with_tag(start))
        return is_phone_book(start) ? phone_book : download;
    if (sql_is_script(start))
        return query;
    if (is_json(start))
        return "JSON: import a CSV file. If it was downloaded, the server may have sent an "
               "error";
    return is_binary(start) ? "not a text file: export its contents as CSV in UTF-8"
                            : NULL;
}
