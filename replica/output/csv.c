#include "replica/output/csv.h"

#include <assert.h>
#include <stdio.h>
#include <string.h>

#include "common/text/lenient.h"

static void copy_text(const char *text, size_t len, char to[CSV_TEXT_MAX + 1])
{
    assert(len <= CSV_TEXT_MAX);
    memcpy(to, text, len);
    to[len] = '\0';
}

/* "-3", "+4930123456", "0.5" */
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

/* Spreadsheets of East Asia take the wide forms of = + - @, too. */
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

bool csv_is_marked(const char *text, size_t len)
{
    char copy[CSV_TEXT_MAX + 1];
    const char *begin;

    for (size_t i = 0; i < len; i++)
        if (is_control(text[i]))
            return true;
    copy_text(text, len, copy);
    begin = lenient_skip_blanks(copy);
    return !lenient_is_utf8(copy) || copy[0] == '\'' ||
           (begins_formula(begin) && !is_number(begin));
}

/* Returns how many bytes the character at text has; 0 if it is a control byte or no UTF-8. */
static size_t character_bytes(const char *text, size_t len)
{
    char character[5];

    if (is_control(*text))
        return 0;
    for (size_t bytes = 1; bytes <= 4 && bytes <= len; bytes++) {
        memcpy(character, text, bytes);
        character[bytes] = '\0';
        if (lenient_is_utf8(character))
            return bytes;
    }
    return 0;
}

void csv_write(const char *text, size_t len, char cell[CSV_CELL_SIZE])
{
    if (!csv_is_marked(text, len)) {
        copy_text(text, len, cell);
        return;
    }
    *cell++ = '\'';
    while (len > 0) {
        size_t bytes = character_bytes(text, len);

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

bool csv_is_changed(const char *text, size_t len)
{
    enum { KEPT = 15 }; /* digits of a number that a spreadsheet keeps */
    size_t digits = strspn(text, "0123456789");

    if (strspn(text, "0123456789+-.,:/ eE%") != len ||
        strpbrk(text, "0123456789") == NULL)
        return false;
    return digits != len || len > KEPT || (len > 1 && text[0] == '0');
}

/* Read the two digits of "\xNN". False: they are none, as csv_write() has them. */
static bool read_hex(const char *digits, char *byte)
{
    static const char all[] = "0123456789abcdef";
    const char *high = memchr(all, digits[0], sizeof all - 1),
               *low = memchr(all, digits[1], sizeof all - 1);

    if (high == NULL || low == NULL)
        return false;
    *byte = (char)((high - all) * 16 + (low - all));
    return true;
}

/* Take "\\" and "\xNN" back. Returns the length, or CSV_TEXT_MAX + 1 if it is no such text. */
static size_t take_back(const char *from, const char *end, char text[CSV_TEXT_MAX])
{
    size_t len = 0;

    for (; from < end && len < CSV_TEXT_MAX; from++) {
        if (*from != '\\') {
            text[len++] = *from;
        } else if (end - from >= 2 && from[1] == '\\') {
            text[len++] = *from++;
        } else if (end - from >= 4 && read_hex(from + 2, &text[len])) {
            len++;
            from += 3;
        } else {
            break;
        }
    }
    return from == end ? len : CSV_TEXT_MAX + 1;
}

size_t csv_read(char *cell, size_t len)
{
    char text[CSV_TEXT_MAX + 1], again[CSV_CELL_SIZE];
    size_t is;

    if (len == 0 || cell[0] != '\'')
        return len;
    is = take_back(cell + 1, cell + len, text);
    if (is >= CSV_TEXT_MAX + 1)
        return len;
    text[is] = '\0';
    if (csv_is_changed(text, is)) {
        memcpy(cell, text, is);
        return is;
    }
    csv_write(text, is, again);
    if (strlen(again) != len || memcmp(again, cell, len) != 0)
        return len; /* Somebody has written it so. */
    memcpy(cell, text, is);
    return is;
}
