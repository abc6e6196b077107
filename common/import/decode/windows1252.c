#include "common/import/decode/windows1252.h"

#include "common/import/decode/code_page.h"
#include "common/text/utf8.h"

static uint32_t code_point(char byte)
{
    return code_page_decode(code_page_windows1252, byte);
}

static size_t ascii_span(struct slice text)
{
    size_t at = 0;

    while (at < text.len && (uint8_t)text.at[at] < 0x80)
        at++;
    return at;
}

/* Removes the ASCII at the start of *text, and returns the rest of that line. */
static struct slice take_non_ascii(struct slice *text)
{
    struct slice rest = slice_from(*text, ascii_span(*text));

    *text = slice_from(rest, slice_find(rest, "\r\n"));
    rest.len -= text->len;
    return rest;
}

static bool is_utf8(struct slice line)
{
    uint32_t c;

    for (size_t at = 0, len; at < line.len; at += len) {
        len = (uint8_t)line.at[at] < 0x80 ? 1 : utf8_decode(line.at + at, &c);
        if (len == 0)
            return false;
    }
    return true;
}

/* Other alphabets have whole words outside ASCII, and other code pages use the bytes that
 * are unassigned here. */
static bool is_western(struct slice line)
{
    enum { ACCENTS_IN_A_ROW_MAX = 3 };
    size_t run = 0;

    for (size_t i = 0; i < line.len; i++) {
        const uint32_t c = code_point(line.at[i]);

        run = c >= 0x80 && c != 0xa0 ? run + 1 : 0;
        if (run > ACCENTS_IN_A_ROW_MAX || (c >= 0x80 && c < 0xa0))
            return false;
    }
    return true;
}

bool windows1252_is_likely(struct slice text)
{
    size_t utf8 = 0, western = 0, foreign = 0;

    if (slice_starts_with(text, "\xef\xbb\xbf"))
        return false;
    for (struct slice line; (line = take_non_ascii(&text)).len > 0;)
        if (is_utf8(line))
            utf8++;
        else if (is_western(line))
            western++;
        else
            foreign++;
    return western > utf8 && western > 4 * foreign;
}

void windows1252_to_utf8(struct slice text, bool keep_utf8, struct text_buffer *out)
{
    do {
        const char *start = text.at;
        const struct slice line = take_non_ascii(&text);
        const size_t kept = keep_utf8 && is_utf8(line) ? line.len : 0;
        char bytes[UTF8_BYTES_MAX];

        text_buffer_add(out, start, (size_t)(line.at - start) + kept);
        for (size_t i = kept; i < line.len; i++)
            text_buffer_add(out, bytes, utf8_encode(code_point(line.at[i]), bytes));
    } while (text.len > 0);
}
