#include "common/import/decode/sql.h"

#include <string.h>

#include "common/base/minmax.h"

#define SPACE " \t\r\n"

/* In a form, @ is a name and ? an optional list of columns. A keyword in uppercase matches only
 * in uppercase, as tools write it, because "Merge lane using (old)" may be a key. */
enum { FORM_WORDS = 6 };
static const char *const forms[][FORM_WORDS] = {
    {"insert", "into", "@", "?", "values", "("},
    {"replace", "into", "@", "?", "values", "("},
    {"INSERT", "@", "?", "VALUES", "("},
    {"INSERT", "INTO", "@", "?", "SELECT"},
    {"INSERT", "INTO", "@", "?", "OVERRIDING"},
    {"INSERT", "@", "SET", "@", "="},
    {"UPDATE", "@", "SET", "@", "="},
    {"UPDATE", "OR", "INSERT", "INTO"},
    {"MERGE", "@", "USING", "("},
    {"MERGE", "@", "@", "USING", "("},
    {"COPY", "@", "?", "FROM", "stdin"},
    {"CREATE", "TABLE", "@", "(", "@", "@"},
};

static struct slice skip_space(struct slice text)
{
    return slice_from(text, slice_span(text, SPACE));
}

/* Returns what follows the first `end` in the text, or nothing if there is none. */
static struct slice skip_past(struct slice text, const char *end)
{
    const char *found = memmem(text.at, text.len, end, strlen(end));

    return slice_from(text,
                      found != NULL ? (size_t)(found - text.at) + strlen(end) : text.len);
}

/* Takes a name such as calls, `call log` or [dbo].[calls]. It is empty if there is none. */
static struct slice take_word(struct slice *text)
{
    const struct slice start = skip_space(*text);

    for (*text = start; text->len > 0 && strchr(SPACE "(),;=", *text->at) == NULL;) {
        const char c = *text->at;

        *text = slice_from(*text, 1);
        if (c == '`' || c == '"' || c == '[')
            *text = skip_past(*text, c == '`' ? "`" : c == '"' ? "\"" : "]");
    }
    return (struct slice){start.at, start.len - text->len};
}

static bool is_modifier(struct slice word)
{
    static const char *const modifiers[] = {"INTO",    "IGNORE", "DELAYED",     "OR",
                                            "REPLACE", "IF",     "NOT",         "EXISTS",
                                            "AS",      "ALL",    "LOW_PRIORITY"};

    for (size_t i = 0; i < sizeof modifiers / sizeof *modifiers; i++)
        if (slice_equals(word, modifiers[i]))
            return true;
    return false;
}

/* Takes the text that one word of a form stands for. Returns false if it does not match. */
static bool take(struct slice *text, const char *expected)
{
    struct slice word;

    *text = skip_space(*text);
    if (*expected == '?') {
        if (slice_starts_with(*text, "("))
            *text = skip_past(*text, ")");
        return true;
    }
    if (*expected == '(' || *expected == '=') {
        if (!slice_starts_with(*text, expected))
            return false;
        *text = slice_from(*text, 1);
        return true;
    }
    do
        word = take_word(text);
    while (is_modifier(word) && !slice_equals(word, expected));
    if (*expected == '@')
        return word.len > 0;
    return slice_equals(word, expected) &&
           (*expected >= 'a' || memcmp(word.at, expected, word.len) == 0);
}

static bool starts_with_statement(struct slice text)
{
    /* A tab after the first word separates a key, such as "replace", from its value. */
    if (slice_starts_with(slice_from(text, slice_find(text, SPACE)), "\t"))
        return false;
    for (size_t i = 0; i < sizeof forms / sizeof *forms; i++) {
        struct slice rest = text;
        size_t n = 0;

        if (!slice_starts_with(text, forms[i][0]))
            continue;
        while (n < FORM_WORDS && forms[i][n] != NULL && take(&rest, forms[i][n]))
            n++;
        if (n == FORM_WORDS || forms[i][n] == NULL)
            return true;
    }
    return false;
}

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

bool sql_is_script(struct slice text)
{
    enum { SAMPLE = 64 * 1024 };

    text.len = min_u64(text.len, SAMPLE);
    while ((text = skip_space(text)).len > 0) {
        const struct slice line = {text.at, slice_find(text, "\r\n")};

        if (starts_with_statement(text))
            return true;
        if (slice_starts_with(text, "/*"))
            text = skip_past(text, "*/");
        else if (is_list_row(line))
            return false;
        else
            text = slice_from(text, line.len);
    }
    return false;
}
