#include "common/import/decode/file_type.h"

#include <regex.h>
#include <string.h>

#include "common/base/minmax.h"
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
    {"+--", query},
    {"\xe2\x94\x8c", query}, /* the corner of a box */
    {"key = /", query},
    {"'/", query},
};

struct pattern {
    const char *text; /* a POSIX extended regular expression */
    int flags;
    bool is_compiled;
    regex_t regex;
};

/* A pattern stays compiled until the process ends. */
static bool matches(struct pattern *p, const char *text)
{
    p->is_compiled = p->is_compiled || regcomp(&p->regex, p->text,
                                               p->flags | REG_EXTENDED | REG_NOSUB) == 0;
    return p->is_compiled && regexec(&p->regex, text, 0, NULL, 0) == 0;
}

/* ---- SQL ---- */

#define GAP   "[[:space:]]+"
#define SPACE "[[:space:]]*"
/* A name such as calls, `call log` or [dbo].[calls]. */
#define NAME  "(`[^`\n]*`|\"[^\"\n]*\"|\\[[^][]*]|[^[:space:](),;=`\"[])+"
/* What may follow a verb. A tab would separate a key, such as "replace", from its value. */
#define MODIFIERS \
    "[ \r\n]" SPACE "((INTO|IGNORE|DELAYED|LOW_PRIORITY|OR|REPLACE|ALL)" GAP "){0,3}"
/* A table's name, with or without a list of columns. */
#define TABLE NAME "(" SPACE "\\([^()]*\\)" SPACE "|" GAP ")"

/* Most keywords match only in uppercase, as tools write them, because "Merge lane using (old)"
 * may be a key. No part may match further statements, or the search would take quadratic time. */
static struct pattern statements[] = {
    {.text = "^(INSERT|REPLACE)" MODIFIERS "INTO" GAP TABLE "VALUES" SPACE "\\(",
     .flags = REG_ICASE},
    {.text = "^INSERT" MODIFIERS TABLE "(VALUES" SPACE "\\(|SELECT|OVERRIDING)"},
    {.text = "^(INSERT|UPDATE)" MODIFIERS NAME GAP "SET" GAP NAME SPACE "="},
    {.text = "^UPDATE OR INSERT INTO"},
    {.text = "^MERGE" MODIFIERS "(" NAME GAP "){1,3}USING" SPACE "\\("},
    {.text = "^COPY " TABLE "FROM (stdin|STDIN)"},
    {.text = "^CREATE TABLE (IF NOT EXISTS )?" NAME SPACE "\\(" SPACE NAME GAP NAME},
    {.text = "^-- (MySQL|MariaDB) dump"}, /* A failed dump has only this comment. */
    /* This is the whole dump of an empty SQLite database. */
    {.text = "^BEGIN TRANSACTION;" SPACE "COMMIT;"},
};

/* Returns true if the line starts with a number, or leaves a quoted cell open, whose
 * further lines may have any text. */
static bool is_list_row(struct slice line)
{
    size_t quotes = 0;

    if (slice_starts_with(line, "--") || slice_starts_with(line, "#"))
        return false;
    for (size_t i = 0; i < line.len; i++)
        quotes += line.at[i] == '"';
    return quotes % 2 == 1 ||
           slice_span(slice_from(line, slice_span(line, "\"")), SLICE_DIGITS "+") > 0;
}

/* Returns true if a line starts a statement that defines or fills a table, and no row of a list
 * precedes it. */
static bool is_sql(const char *text)
{
    while (*(text += strspn(text, " \t\r\n")) != '\0') {
        const struct slice line = {text, strcspn(text, "\r\n")};
        const bool is_comment = slice_starts_with(line, "/*");

        for (size_t i = 0; i < sizeof statements / sizeof *statements; i++)
            if (matches(&statements[i], text))
                return true;
        text = is_comment ? strstr(text, "*/") : text + line.len;
        if (text == NULL || (!is_comment && is_list_row(line)))
            return false;
    }
    return false;
}

/* ---- any file ---- */

/* "<sip:201@pbx>" is no tag, and "[sales]" is no JSON. */
static struct pattern markup = {.text = "^<([!?]|[a-z_]+[ >/\r\n1-6])",
                                .flags = REG_ICASE},
                      json = {.text = "^[[{]" SPACE "[][{}\"]"};
/* Phones and routers each have their own schema, but name their elements alike:
 * <YealinkIPPhoneDirectory>, <AddressBook>, <phonebooks>, <tbook>. */
static struct pattern contacts = {.text = "<[^ <>]*(phone|book|directory|contact|vcard)",
                                  .flags = REG_ICASE},
                      error_page = {.text = "<(html|[^ <>]*error)", .flags = REG_ICASE};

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
    char sample[64 * 1024] = "";
    struct slice start = {text, len};

    if (slice_starts_with(start, "\xef\xbb\xbf"))
        start = slice_from(start, 3);
    start = slice_from(start, slice_span(start, " \t\r\n"));
    for (size_t i = 0; i < sizeof signatures / sizeof *signatures; i++)
        if (slice_starts_with(start, signatures[i].prefix))
            return signatures[i].what;
    memcpy(sample, start.at, min_u64(start.len, sizeof sample - 1));
    if (matches(&markup, sample))
        return matches(&contacts, sample) && !matches(&error_page, sample) ? phone_book
                                                                           : download;
    if (is_sql(sample))
        return query;
    if (matches(&json, sample))
        return "JSON: import a CSV file. If it was downloaded, the server may have sent an "
               "error";
    return is_binary(start) ? "not a text file: export its contents as CSV in UTF-8"
                            : NULL;
}
