/* common/text/utf8.h: Decodes and validates NUL-terminated UTF-8, whatever the locale.
 * Overlong forms, surrogates and code points above U+10FFFF are invalid. */
#ifndef COMMON_TEXT_UTF8_H
#define COMMON_TEXT_UTF8_H
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

/* Decodes the character at `text` into *c. Returns its length in bytes, or 0 if the
 * sequence is invalid. */
size_t utf8_decode(const char *text, uint32_t *c);
bool utf8_valid(const char *text);

enum { UTF8_BYTES_MAX = 4 };
/* Writes the code point `c`, without a NUL, and returns the number of bytes. */
size_t utf8_encode(uint32_t c, char *out);

#endif
