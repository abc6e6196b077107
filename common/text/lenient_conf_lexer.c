#include "common/text/lenient_conf_lexer.h"

#include <stdint.h>
#include <string.h>

#include "common/text/utf8.h"

const char lenient_not_utf8[] =
    "this line is not UTF-8 (perhaps Latin-1): save the file as UTF-8";

/* ---- Characters ---- */

enum char_class { CHAR_VISIBLE, CHAR_SPACE, CHAR_ZERO_WIDTH };

static enum char_class classify(uint32_t c)
{
    static const struct {
        uint32_t first, last;
        enum char_class cls;
    } invisible[] = {
        {'\t', '\t', CHAR_SPACE},          {' ', ' ', CHAR_SPACE},
        {0x85, 0x85, CHAR_SPACE},          {0xa0, 0xa0, CHAR_SPACE}, /* no-break space */
        {0xad, 0xad, CHAR_ZERO_WIDTH},     {0x1680, 0x1680, CHAR_SPACE},
        {0x2000, 0x200a, CHAR_SPACE},      {0x200b, 0x200b, CHAR_ZERO_WIDTH},
        {0x200e, 0x200f, CHAR_ZERO_WIDTH}, {0x2028, 0x2029, CHAR_SPACE},
        {0x202a, 0x202e, CHAR_ZERO_WIDTH}, {0x202f, 0x202f, CHAR_SPACE},
        {0x205f, 0x205f, CHAR_SPACE},      {0x2060, 0x2060, CHAR_ZERO_WIDTH},
        {0x2066, 0x2069, CHAR_ZERO_WIDTH}, {0x3000, 0x3000, CHAR_SPACE},
        {0xfeff, 0xfeff, CHAR_ZERO_WIDTH}, /* byte order mark */
    };

    for (size_t i = 0; i < sizeof invisible / sizeof *invisible; i++)
        if (c >= invisible[i].first && c <= invisible[i].last)
            return invisible[i].cls;
    return CHAR_VISIBLE;
}

/* Classifies the character at `text` and sets *len to its length in bytes. A byte that is
 * not valid UTF-8 counts as one visible character. */
static enum char_class classify_at(const char *text, size_t *len)
{
    uint32_t c;

    *len = utf8_decode(text, &c);
    if (*len > 0)
        return classify(c);
    *len = 1;
    return CHAR_VISIBLE;
}

enum quote { QUOTE_NONE, QUOTE_SINGLE, QUOTE_DOUBLE };

/* Returns the kind of quote, opening or closing, at `text`, or QUOTE_NONE. Sets *len to
 * the character's length in bytes. */
static enum quote quote_at(const char *text, size_t *len)
{
    static const uint32_t single_quotes[] = {'\'',   '`',    0xb4,  0x2018,
                                             0x2019, 0x201a, 0x201b};
    static const uint32_t double_quotes[] = {'"',    0xab,   0xbb,   0x201c,
                                             0x201d, 0x201e, 0x201f, 0x2033};
    uint32_t c;

    *len = utf8_decode(text, &c);
    for (size_t i = 0; *len > 0 && i < sizeof single_quotes / sizeof *single_quotes; i++)
        if (c == single_quotes[i])
            return QUOTE_SINGLE;
    for (size_t i = 0; *len > 0 && i < sizeof double_quotes / sizeof *double_quotes; i++)
        if (c == double_quotes[i])
            return QUOTE_DOUBLE;
    return QUOTE_NONE;
}

bool lenient_is_utf16(const char *text, size_t len)
{
    return len >= 2 &&
           (memcmp(text, "\xff\xfe", 2) == 0 || memcmp(text, "\xfe\xff", 2) == 0 ||
            (text[0] == '\0') != (text[1] == '\0'));
}

const char *lenient_skip_spaces(const char *text)
{
    size_t len;

    while (classify_at(text, &len) != CHAR_VISIBLE)
        text += len;
    return text;
}

/* ---- Names and values of settings ---- */

/* Copies [from, end), dropping zero-width characters, converting Unicode spaces to ASCII
 * and trimming both ends. */
static void copy_normalized(const char *from, const char *end, char *to)
{
    char *begin = to;
    size_t len;

    for (from = lenient_skip_spaces(from); from < end; from += len) {
        enum char_class cls = classify_at(from, &len);

        if (cls == CHAR_SPACE) {
            *to++ = *from == '\t' ? '\t' : ' ';
        } else if (cls == CHAR_VISIBLE) {
            memcpy(to, from, len);
            to += len;
        }
    }
    while (to > begin && (to[-1] == ' ' || to[-1] == '\t'))
        to--;
    *to = '\0';
}

void lenient_name(const char *from, size_t len, char *to)
{
    char *out = to;

    copy_normalized(from, from + len, to);
    for (const char *c = to; *c != '\0'; c++) {
        bool is_space = *c == ' ' || *c == '\t';

        if (!is_space || (c[1] != ' ' && c[1] != '\t'))
            *out++ = (char)(is_space ? ' ' : *c);
    }
    *out = '\0';
}

void lenient_lower(const char *from, char *to)
{
    do {
        *to++ = (char)(*from >= 'A' && *from <= 'Z' ? *from - 'A' + 'a' : *from);
    } while (*from++ != '\0');
}

/* The characters that start a comment in a setting's value, in a display text, and in a
 * fragment that cannot have a comment. */
static const char setting_comment_chars[] = "#;", text_comment_chars[] = ";",
                  no_comment_chars[] = "";

static bool begins_comment(char c, const char *comment_chars)
{
    return c != '\0' && strchr(comment_chars, c) != NULL;
}

/* Returns the next quote of the given kind, or the terminating NUL if there is none. */
static const char *find_quote(const char *from, enum quote quote)
{
    size_t len;

    while (*from != '\0' && quote_at(from, &len) != quote) {
        classify_at(from, &len);
        from += len;
    }
    return from;
}

/* Returns the quote that closes the one at `from`. Returns NULL if there is none, or if
 * anything but a comment follows it. An identical ASCII quote is preferred; failing that,
 * any quote of the same kind (single or double) matches. */
static const char *quoted_end(const char *from, const char *comment_chars)
{
    size_t len;
    enum quote quote = quote_at(from, &len);
    const char *end = len == 1 ? strchr(from + 1, *from) : NULL, *rest;

    if (end == NULL)
        end = find_quote(from + len, quote);
    if (*end == '\0')
        return NULL;
    quote_at(end, &len);
    rest = lenient_skip_spaces(end + len);
    return *rest == '\0' || begins_comment(*rest, comment_chars) ? end : NULL;
}

static const char *find_comment(const char *text, const char *comment_chars)
{
    bool after_space = true;
    size_t len;

    for (; *text != '\0' && !(after_space && begins_comment(*text, comment_chars));
         text += len) {
        enum char_class cls = classify_at(text, &len);

        if (cls != CHAR_ZERO_WIDTH)
            after_space = cls == CHAR_SPACE;
    }
    return text;
}

static void copy_value(const char *from, char *to, const char *comment_chars)
{
    const char *end = NULL;
    size_t len;

    from = lenient_skip_spaces(from);
    if (quote_at(from, &len) != QUOTE_NONE)
        end = quoted_end(from, comment_chars);
    if (end != NULL)
        copy_normalized(from + len, end, to);
    else
        copy_normalized(from, find_comment(from, comment_chars), to);
}

void lenient_value(const char *from, char *to)
{
    copy_value(from, to, setting_comment_chars);
}

void lenient_text(const char *from, char *to)
{
    copy_value(from, to, text_comment_chars);
}

void lenient_unquote(const char *from, char *to)
{
    copy_value(from, to, no_comment_chars);
}

void lenient_literal(const char *from, char *to)
{
    char *begin = to;

    for (bool after_space = false; *from != '\0' && !(after_space && *from == ';');
         from++) {
        after_space = *from == ' ' || *from == '\t';
        if (!after_space || to > begin)
            *to++ = *from;
    }
    while (to > begin && (to[-1] == ' ' || to[-1] == '\t'))
        to--;
    *to = '\0';
}

/* ---- Script lines ---- */

static bool at_word_end(const char *text)
{
    size_t len;
    enum char_class cls = classify_at(text, &len);

    while (cls == CHAR_ZERO_WIDTH) {
        text += len;
        cls = classify_at(text, &len);
    }
    return *text == '\0' || cls == CHAR_SPACE;
}

/* Returns the closing quote of the quoted text that starts at `from`, or NULL. If the
 * opening quote was ASCII (`ascii`), the next unescaped ASCII quote closes it. Failing
 * that, the next double quote of any style does, provided that it ends a word. */
static const char *closing_quote(const char *from, bool ascii)
{
    size_t len;

    for (const char *c = from; ascii && *c != '\0';
         c += *c == '\\' && c[1] != '\0' ? 2 : 1)
        if (*c == '"')
            return c;
    from = find_quote(from, QUOTE_DOUBLE);
    if (*from == '\0')
        return NULL;
    quote_at(from, &len);
    return at_word_end(from + len) ? from : NULL;
}

/* If a quoted text starts at `from`, copies it to *to with ASCII quotes and returns the
 * position after it. Otherwise returns `from`. */
static const char *copy_quoted(const char *from, bool at_word_start, char **to)
{
    bool ascii = *from == '"';
    const char *end;
    size_t len;

    if (!ascii && (!at_word_start || quote_at(from, &len) != QUOTE_DOUBLE))
        return from;
    end = closing_quote(from + (ascii ? 1 : len), ascii);
    if (end == NULL && !ascii)
        return from;
    from += ascii ? 1 : len;
    len = end != NULL ? (size_t)(end - from) : strlen(from);
    *(*to)++ = '"';
    memcpy(*to, from, len);
    *to += len;
    if (end == NULL)
        return from + len;
    *(*to)++ = '"';
    quote_at(end, &len);
    return end + len;
}

/* Copies one unquoted character, or a backslash and the byte that it escapes, to *to.
 * Returns the position after it. */
static const char *copy_unquoted(const char *from, char **to, bool *after_space)
{
    size_t len;
    enum char_class cls = classify_at(from, &len);

    if (*from == '\\' && from[1] != '\0')
        len = 2;
    if (cls != CHAR_ZERO_WIDTH)
        *after_space = cls == CHAR_SPACE;
    if (cls == CHAR_SPACE) {
        *(*to)++ = *from == '\t' ? '\t' : ' ';
    } else if (cls == CHAR_VISIBLE) {
        memcpy(*to, from, len);
        *to += len;
    }
    return from + len;
}

void lenient_script(const char *from, char *to)
{
    const char *begin = to;
    bool after_space = true;

    from = lenient_skip_spaces(from);
    while (*from != '\0' && !(after_space && *from == ';')) {
        const char *rest = copy_quoted(from, after_space || to[-1] == '=', &to);

        if (rest != from)
            after_space = false;
        else
            rest = copy_unquoted(from, &to, &after_space);
        from = rest;
    }
    while (to > begin && (to[-1] == ' ' || to[-1] == '\t'))
        to--;
    *to = '\0';
}

/* ---- Paths ---- */

static bool has_variable(const char *path)
{
    const char *dollar = strchr(path, '$');

    for (; dollar != NULL; dollar = strchr(dollar + 1, '$')) {
        char next = dollar[1];

        if ((next >= 'a' && next <= 'z') || (next >= 'A' && next <= 'Z') || next == '_' ||
            next == '{' || next == '(')
            return true;
    }
    return false;
}

const char *lenient_check_path(const char *path)
{
    size_t len;

    if (!utf8_valid(path))
        return lenient_not_utf8;
    if (path[0] == '~')
        return "~ is not expanded here: write the full path";
    if (has_variable(path))
        return "variables are not expanded here: write the full path";
    if (strstr(path, "://") != NULL)
        return "this is a URL: expected a path such as /var/lib/tally";
    if (strstr(path, " //") != NULL)
        return "a comment begins with # or ;";
    if (quote_at(path, &len) != QUOTE_NONE)
        return "missing closing quote";
    if (path[0] != '\0' && strchr("!#$%&()*:;<=>?@[\\]^{|}", path[0]) != NULL)
        return "expected a path such as /var/lib/tally";
    return NULL;
}
