#include "common/text/csv_escape.h"

#include <assert.h>
#include <stdio.h>
#include <string.h>

#include "common/text/cell_type.h"
#include "common/text/lenient_conf_lexer.h"
#include "common/text/utf8.h"

static void copy_text(const char *text, size_t len, char to[CSV_TEXT_MAX + 1])
{
    assert(len <= CSV_TEXT_MAX);
    memcpy(to, text, len);
    to[len] = '\0';
}

/* Returns true for a decimal number with an optional sign: "-3", "+4930123456", "0.5". */
static bool is_number(const char *text)
{
    static const char digits[] = "0123456789";
    size_t whole;

    text += *text == '+' || *text == '-';
    whole = strspn(text, digits);
    text += whole;
    if (whole > 0 && *text == '.')
        text += 1 + strspn(text + 1, digits);
    return whole > 0 && *text == '\0';
}

/* Returns true for a number such as "+49 (30) 555-0100". It has no letters, so it can
 * neither call a function nor refer to a cell. */
static bool is_phone_number(const char *text)
{
    enum { DIGITS_MIN = 7 };
    size_t digits = 0;

    if (*text != '+')
        return false;
    for (text++; *text != '\0'; text++) {
        if (*text >= '0' && *text <= '9')
            digits++;
        else if (strchr(" -./()", *text) == NULL)
            return false;
    }
    return digits >= DIGITS_MIN;
}

/* Returns true if the text starts with = + - or @, or with their full-width forms, which
 * also start a formula in East Asian spreadsheets. */
static bool begins_formula(const char *text)
{
    static const char *const signs[] = {"=",      "+",      "-",      "@",
                                        "\uff1d", "\uff0b", "\uff0d", "\uff20"};

    for (size_t i = 0; i < sizeof signs / sizeof signs[0]; i++)
        if (strncmp(text, signs[i], strlen(signs[i])) == 0)
            return true;
    return false;
}

static bool is_control(char byte)
{
    return (unsigned char)byte < ' ' || byte == 0x7f;
}

/* Returns true if a part of the text that follows a semicolon is a formula. A spreadsheet
 * may drop the quotation marks at the start of such a part. */
static bool has_formula_after_semicolon(const char *text, size_t len)
{
    char copy[CSV_TEXT_MAX + 1];

    copy_text(text, len, copy);
    for (char *end; (end = strrchr(copy, ';')) != NULL; *end = '\0') {
        const char *part = lenient_skip_spaces(end + 1);

        while (*part == '"')
            part = lenient_skip_spaces(part + 1);
        if (begins_formula(part) && !is_number(part) && !is_phone_number(part))
            return true;
    }
    return false;
}

bool csv_needs_escape(const char *text, size_t len)
{
    char copy[CSV_TEXT_MAX + 1];
    const char *begin;

    for (size_t i = 0; i < len; i++)
        if (is_control(text[i]))
            return true;
    copy_text(text, len, copy);
    begin = lenient_skip_spaces(copy);
    return !utf8_valid(copy) || copy[0] == '\'' ||
           (begins_formula(begin) && !is_number(begin));
}

/* Returns the length in bytes of the character at `text`, or 0 for a control byte or
 * invalid UTF-8. */
static size_t character_bytes(const char *text, size_t len)
{
    char character[5];

    if (is_control(*text))
        return 0;
    for (size_t bytes = 1; bytes <= 4 && bytes <= len; bytes++) {
        memcpy(character, text, bytes);
        character[bytes] = '\0';
        if (utf8_valid(character))
            return bytes;
    }
    return 0;
}

static void escape(const char *text, size_t len, bool semicolons,
                   char cell[CSV_CELL_SIZE])
{
    if (!semicolons && !csv_needs_escape(text, len)) {
        copy_text(text, len, cell);
        return;
    }
    *cell++ = '\'';
    while (len > 0) {
        size_t bytes = semicolons && *text == ';' ? 0 : character_bytes(text, len);

        if (bytes == 0)
            cell += sprintf(cell, "\\x%02x", (unsigned char)*text);
        else if (*text == '\\')
            cell += sprintf(cell, "\\\\");
        else
            cell = (char *)memcpy(cell, text, bytes) + bytes;
        bytes += bytes == 0;
        text += bytes;
        len -= bytes;
    }
    *cell = '\0';
}

void csv_escape(const char *text, size_t len, char cell[CSV_CELL_SIZE])
{
    escape(text, len, false, cell);
}

void csv_escape_for_commas(const char *text, size_t len, char cell[CSV_CELL_SIZE])
{
    escape(text, len, has_formula_after_semicolon(text, len), cell);
}

/* Parses the two digits of "\xNN". Returns false unless they are lower-case hex, as
 * csv_escape() writes them. */
static bool parse_hex(const char *digits, char *byte)
{
    static const char hex[] = "0123456789abcdef";
    const char *high = memchr(hex, digits[0], sizeof hex - 1),
               *low = memchr(hex, digits[1], sizeof hex - 1);

    if (high == NULL || low == NULL)
        return false;
    *byte = (char)((high - hex) * 16 + (low - hex));
    return true;
}

/* Decodes the "\\" and "\xNN" escapes into `text`. Returns the decoded length, or
 * CSV_TEXT_MAX + 1 if the input is malformed or too long. */
static size_t decode_escapes(const char *from, const char *end, char text[CSV_TEXT_MAX])
{
    size_t len = 0;

    for (; from < end && len < CSV_TEXT_MAX; from++) {
        if (*from != '\\') {
            text[len++] = *from;
        } else if (end - from >= 2 && from[1] == '\\') {
            text[len++] = *from++;
        } else if (end - from >= 4 && parse_hex(from + 2, &text[len])) {
            len++;
            from += 3;
        } else {
            break;
        }
    }
    return from == end ? len : CSV_TEXT_MAX + 1;
}

size_t csv_unescape(char *cell, size_t len)
{
    char text[CSV_TEXT_MAX + 1], reescaped[CSV_CELL_SIZE];
    size_t text_len;
    bool semicolons;

    if (len == 0 || cell[0] != '\'')
        return len;
    text_len = decode_escapes(cell + 1, cell + len, text);
    if (text_len >= CSV_TEXT_MAX + 1)
        return len;
    text[text_len] = '\0';
    if (strlen(text) == text_len && cell_type_is_converted(text)) {
        memcpy(cell, text, text_len);
        return text_len;
    }
    /* Releases differ in which texts have their semicolons escaped, so accept any. */
    semicolons = memchr(text, ';', text_len) != NULL && memchr(cell, ';', len) == NULL;
    escape(text, text_len, semicolons, reescaped);
    /* Escaping the decoded text does not reproduce the cell, so csv_escape() did not
     * write it: its leading apostrophe is data, not an escape marker. */
    if (strlen(reescaped) != len || memcmp(reescaped, cell, len) != 0)
        return len;
    memcpy(cell, text, text_len);
    return text_len;
}
