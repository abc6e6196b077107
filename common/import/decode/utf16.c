#include "common/import/decode/utf16.h"

#include <stdbool.h>
#include <stdint.h>
#include <stdlib.h>

#include "common/text/utf8.h"

enum { HIGH_SURROGATE = 0xd800, LOW_SURROGATE = 0xdc00, SURROGATE_MASK = 0xfc00 };

static uint32_t unit_at(const char *at, bool big_endian)
{
    return (uint32_t)(uint8_t)at[!big_endian] << 8 | (uint8_t)at[big_endian];
}

char *utf16_to_utf8(const char *text, size_t len, size_t *utf8_len)
{
    /* Without a byte order mark, the zero byte of the first character gives the order. */
    const bool marked = text[0] != '\0' && text[1] != '\0';
    const bool big_endian = marked ? text[0] == '\xfe' : text[0] == '\0';
    /* Two bytes of UTF-16 become at most three of UTF-8. */
    char *utf8 = len % 2 == 0 ? malloc(len / 2 * 3) : NULL;

    *utf8_len = 0;
    for (size_t i = marked ? 2 : 0; utf8 != NULL && i < len; i += 2) {
        const uint32_t next = i + 2 < len ? unit_at(text + i + 2, big_endian) : 0;
        uint32_t c = unit_at(text + i, big_endian);

        if ((c & SURROGATE_MASK) == HIGH_SURROGATE &&
            (next & SURROGATE_MASK) == LOW_SURROGATE) {
            c = 0x10000 + ((c - HIGH_SURROGATE) << 10) + (next - LOW_SURROGATE);
            i += 2;
        } else if (c >= HIGH_SURROGATE && c <= 0xdfff) {
            free(utf8);
            return NULL;
        }
        *utf8_len += utf8_encode(c, utf8 + *utf8_len);
    }
    return utf8;
}
