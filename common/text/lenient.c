#include "common/text/lenient.h"

#include <stdint.h>
#include <string.h>

const char lenient_not_utf8[] =
    "this line is not UTF-8, but perhaps Latin-1: save the file as UTF-8";

/* ---- Characters ---- */

/* Returns the length in bytes of the character at text, and 0 if these bytes are no UTF-8. */
static size_t decode(const char *text, uint32_t *c)
{
    static const struct {
        uint8_t mask, lead;
        uint32_t least;
    } forms[] = {
        {0x80, 0x00, 0}, {0xe0, 0xc0, 0x80}, {0xf0, 0xe0, 0x800}, {0xf8, 0xf0, 0x10000}};
    const uint8_t *byte = (const uint8_t *)text;
    size_t len = 0;

    while (len < 4 && (byte[0] & forms[len].mask) != forms[len].lead)
        len++;
    if (len == 4)
        return 0;
    *c = byte[0] & (uint8_t)~forms[len].mask;
    for (size_t i = 1; i <= len; i++) {
        if ((byte[i] & 0xc0) != 0x80)
            return 0;
        *c = *c << 6 | (byte[i] & 0x3f);
    }
    if (*c < forms[len].least || *c > 0x10ffff || (*c >= 0xd800 && *c <= 0xdfff))
        return 0;
    return len + 1;
}

enum look { LOOK_VISIBLE, LOOK_BLANK, LOOK_NOTHING };

static enum look look_of(uint32_t c)
{
    static const struct {
        uint32_t first, last;
        enum look look;
    } hidden[] = {
        {'\t', '\t', LOOK_BLANK},       {' ', ' ', LOOK_BLANK},
        {0x85, 0x85, LOOK_BLANK},       {0xa0, 0xa0, LOOK_BLANK}, /* non-breaking */
        {0xad, 0xad, LOOK_NOTHING},     {0x1680, 0x1680, LOOK_BLANK},
        {0x2000, 0x200a, LOOK_BLANK},   {0x200b, 0x200b, LOOK_NOTHING},
        {0x200e, 0x200f, LOOK_NOTHING}, {0x2028, 0x2029, LOOK_BLANK},
        {0x202a, 0x202e, LOOK_NOTHING}, {0x202f, 0x202f, LOOK_BLANK},
        {0x205f, 0x205f, LOOK_BLANK},   {0x2060, 0x2060, LOOK_NOTHING},
        {0x2066, 0x2069, LOOK_NOTHING}, {0x3000, 0x3000, LOOK_BLANK},
        {0xfeff, 0xfeff, LOOK_NOTHING}, /* byte order mark */
    };

    for (size_t i = 0; i < sizeof hidden / sizeof *hidden; i++)
        if (c >= hidden[i].first && c <= hidden[i].last)
            return hidden[i].look;
    return LOOK_VISIBLE;
}

/* How the character at text looks, and its length in bytes. A byte that is no UTF-8 is a character by itself. */
static enum look look_at(const char *text, size_t *len)
{
    uint32_t c;

    *len = decode(text, &c);
    if (*len > 0)
        return look_of(c);
    *len = 1;
    return LOOK_VISIBLE;
}

enum quote { QUOTE_NONE, QUOTE_SINGLE, QUOTE_DOUBLE };

/* Which kind of quote stands at text, opening or closing, and its length in bytes. */
static enum quote quote_at(const char *text, size_t *len)
{
    static const uint32_t single[] = {'\'', '`', 0xb4, 0x2018, 0x2019, 0x201a, 0x201b};
    static const uint32_t twofold[] = {'"',    0xab,   0xbb,   0x201c,
                                       0x201d, 0x201e, 0x201f, 0x2033};
    uint32_t c;

    *len = decode(text, &c);
    for (size_t i = 0; *len > 0 && i < sizeof single / sizeof *single; i++)
        if (c == single[i])
            return QUOTE_SINGLE;
    for (size_t i = 0; *len > 0 && i < sizeof twofold / sizeof *twofold; i++)
        if (c == twofold[i])
            return QUOTE_DOUBLE;
    return QUOTE_NONE;
}

bool lenient_is_utf16(const char *text, size_t len)
{
    return len >= 2 &&
           (memcmp(text, "\xff\xfe", 2) == 0 || memcmp(text, "\xfe\xff", 2) == 0 ||
            (text[0] == '\0') != (text[1] == '\0'));
}

bool lenient_is_utf8(const char *text)
{
    uint32_t c;
    size_t len;

    for (; *text != '\0'; text += len) {
        len = decode(text, &c);
        if (len == 0)
            return false;
    }
    return true;
}

const char *lenient_skip_blanks(const char *text)
{
    size_t len;

    while (look_at(text, &len) != LOOK_VISIBLE)
        text += len;
    return text;
}

/* ---- Names and values of settings ---- */

/* Copies a text as it looks, without blanks around it. */
static void copy_seen(const char *from, const char *end, char *to)
{
    char *begin = to;
    size_t len;

    for (from = lenient_skip_blanks(from); from < end; from += len) {
        enum look look = look_at(from, &len);

        if (look == LOOK_BLANK) {
            *to++ = *from == '\t' ? '\t' : ' ';
        } else if (look == LOOK_VISIBLE) {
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

    copy_seen(from, from + len, to);
    for (const char *c = to; *c != '\0'; c++) {
        bool blank = *c == ' ' || *c == '\t';

        if (!blank || (c[1] != ' ' && c[1] != '\t'))
            *out++ = (char)(blank ? ' ' : *c);
    }
    *out = '\0';
}

void lenient_lower(const char *from, char *to)
{
    do {
        *to++ = (char)(*from >= 'A' && *from <= 'Z' ? *from - 'A' + 'a' : *from);
    } while (*from++ != '\0');
}

/* What begins a comment, where settings, texts and parts of them stand. */
static const char setting_marks[] = "#;", text_marks[] = ";", no_marks[] = "";

static bool begins_comment(char c, const char *marks)
{
    return c != '\0' && strchr(marks, c) != NULL;
}

/* Returns the next quote of this kind, or the text's end. */
static const char *find_quote(const char *from, enum quote quote)
{
    size_t len;

    while (*from != '\0' && quote_at(from, &len) != quote) {
        look_at(from, &len);
        from += len;
    }
    return from;
}

/* Returns where the text ends that the quote at `from` encloses, and NULL if more stands behind it than a comment. Any quote
 * of the same kind closes it if the same one does not come. */
static const char *quoted_end(const char *from, const char *marks)
{
    size_t len;
    enum quote quote = quote_at(from, &len);
    const char *end = len == 1 ? strchr(from + 1, *from) : NULL, *behind;

    if (end == NULL)
        end = find_quote(from + len, quote);
    if (*end == '\0')
        return NULL;
    quote_at(end, &len);
    behind = lenient_skip_blanks(end + len);
    return *behind == '\0' || begins_comment(*behind, marks) ? end : NULL;
}

static const char *find_comment(const char *text, const char *marks)
{
    bool blank = true;
    size_t len;

    for (; *text != '\0' && !(blank && begins_comment(*text, marks)); text += len) {
        enum look look = look_at(text, &len);

        if (look != LOOK_NOTHING)
            blank = look == LOOK_BLANK;
    }
    return text;
}

static void copy_value(const char *from, char *to, const char *marks)
{
    const char *end = NULL;
    size_t len;

    from = lenient_skip_blanks(from);
    if (quote_at(from, &len) != QUOTE_NONE)
        end = quoted_end(from, marks);
    if (end != NULL)
        copy_seen(from + len, end, to);
    else
        copy_seen(from, find_comment(from, marks), to);
}

void lenient_value(const char *from, char *to)
{
    copy_value(from, to, setting_marks);
}

void lenient_text(const char *from, char *to)
{
    copy_value(from, to, text_marks);
}

void lenient_unquote(const char *from, char *to)
{
    copy_value(from, to, no_marks);
}

void lenient_literal(const char *from, char *to)
{
    char *begin = to;

    for (bool blank = false; *from != '\0' && !(blank && *from == ';'); from++) {
        blank = *from == ' ' || *from == '\t';
        if (!blank || to > begin)
            *to++ = *from;
    }
    while (to > begin && (to[-1] == ' ' || to[-1] == '\t'))
        to--;
    *to = '\0';
}

/* ---- Lines of scripts ---- */

static bool word_ends(const char *text)
{
    size_t len;
    enum look look = look_at(text, &len);

    while (look == LOOK_NOTHING) {
        text += len;
        look = look_at(text, &len);
    }
    return *text == '\0' || look == LOOK_BLANK;
}

/* Returns the quote that closes the word, or NULL: the next one, if it stands at the word's end. `from` is behind a plain
 * quote, which a plain one closes wherever it stands, or behind a typographic one. */
static const char *closing_quote(const char *from, bool plain)
{
    size_t len;

    for (const char *c = from; plain && *c != '\0';
         c += *c == '\\' && c[1] != '\0' ? 2 : 1)
        if (*c == '"')
            return c;
    from = find_quote(from, QUOTE_DOUBLE);
    if (*from == '\0')
        return NULL;
    quote_at(from, &len);
    return word_ends(from + len) ? from : NULL;
}

/* If a quoted text begins at `from`, copies it with plain quotes around it. Returns what follows, or `from` if there is
 * none. */
static const char *copy_quoted(const char *from, bool word_begins, char **to)
{
    bool plain = *from == '"';
    const char *end;
    size_t len;

    if (!plain && (!word_begins || quote_at(from, &len) != QUOTE_DOUBLE))
        return from;
    end = closing_quote(from + (plain ? 1 : len), plain);
    if (end == NULL && !plain)
        return from;
    from += plain ? 1 : len;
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

/* Copies one character outside quotes; a backslash protects the next one. Returns what follows. */
static const char *copy_plain(const char *from, char **to, bool *blank)
{
    size_t len;
    enum look look = look_at(from, &len);

    if (*from == '\\' && from[1] != '\0')
        len = 2;
    if (look != LOOK_NOTHING)
        *blank = look == LOOK_BLANK;
    if (look == LOOK_BLANK) {
        *(*to)++ = *from == '\t' ? '\t' : ' ';
    } else if (look == LOOK_VISIBLE) {
        memcpy(*to, from, len);
        *to += len;
    }
    return from + len;
}

void lenient_script(const char *from, char *to)
{
    const char *begin = to;
    bool blank = true;

    from = lenient_skip_blanks(from);
    while (*from != '\0' && !(blank && *from == ';')) {
        const char *behind = copy_quoted(from, blank || to[-1] == '=', &to);

        if (behind != from)
            blank = false;
        else
            behind = copy_plain(from, &to, &blank);
        from = behind;
    }
    while (to > begin && (to[-1] == ' ' || to[-1] == '\t'))
        to--;
    *to = '\0';
}

/* ---- Paths ---- */

static bool names_variable(const char *path)
{
    const char *sign = strchr(path, '$');

    for (; sign != NULL; sign = strchr(sign + 1, '$')) {
        char next = sign[1];

        if ((next >= 'a' && next <= 'z') || (next >= 'A' && next <= 'Z') || next == '_' ||
            next == '{' || next == '(')
            return true;
    }
    return false;
}

const char *lenient_path_fault(const char *path)
{
    size_t len;

    if (!lenient_is_utf8(path))
        return lenient_not_utf8;
    if (path[0] == '~')
        return "~ stands for no folder here: write the path in full";
    if (names_variable(path))
        return "variables are not replaced here: write the path in full";
    if (strstr(path, "://") != NULL)
        return "this is a URL: expected a path such as /var/lib/tally";
    if (strstr(path, " //") != NULL)
        return "a comment begins with # or ;";
    if (quote_at(path, &len) != QUOTE_NONE)
        return "a quote without its partner at the end";
    if (path[0] != '\0' && strchr("!#$%&()*:;<=>?@[\\]^{|}", path[0]) != NULL)
        return "expected a path such as /var/lib/tally";
    return NULL;
}
