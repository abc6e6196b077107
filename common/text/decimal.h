/* common/text/decimal.h: Parses unsigned decimal numbers. Unlike strtoull() and
 * strtonum(), it accepts neither a sign nor leading whitespace. */
#ifndef COMMON_TEXT_DECIMAL_H
#define COMMON_TEXT_DECIMAL_H
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

/* Parses text[0..len). Returns false, and leaves *number unchanged, unless the text is
 * one or more digits with a value of at most `max`. */
bool decimal_parse(const char *text, size_t len, uint64_t max, uint64_t *number);

#endif
