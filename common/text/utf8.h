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

#endif
