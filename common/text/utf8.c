#include "common/text/utf8.h"

size_t utf8_decode(const char *text, uint32_t *c)
{
    static const struct {
        uint8_t mask, lead;
        uint32_t min;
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
    if (*c < forms[len].min || *c > 0x10ffff || (*c >= 0xd800 && *c <= 0xdfff))
        return 0;
    return len + 1;
}

bool utf8_valid(const char *text)
{
    uint32_t c;
    size_t len;

    for (; *text != '\0'; text += len) {
        len = utf8_decode(text, &c);
        if (len == 0)
            return false;
    }
    return true;
}

size_t utf8_encode(uint32_t c, char *out)
{
    static const uint8_t lead[] = {0x00, 0xc0, 0xe0, 0xf0};
    const size_t last = c < 0x80 ? 0 : c < 0x800 ? 1 : c < 0x10000 ? 2 : 3;

    for (size_t i = last; i > 0; i--, c >>= 6)
        out[i] = (char)(0x80 | (c & 0x3f));
    out[0] = (char)(lead[last] | c);
    return last + 1;
}
