/* common/text/slice.h: Searches and compares substrings without copying them. */
#ifndef COMMON_TEXT_SLICE_H
#define COMMON_TEXT_SLICE_H
#include <stdbool.h>
#include <stddef.h>

/* A substring of the caller's text. It need not be NUL-terminated. */
struct slice {
    const char *at;
    size_t len;
};

/* Strips spaces and tabs from both ends. */
struct slice slice_trim(struct slice text);
/* Returns what follows the first `count` bytes. */
struct slice slice_from(struct slice text, size_t count);
/* Returns the number of leading bytes that are in `set`. */
size_t slice_span(struct slice text, const char *set);
/* Returns the offset of the first byte that is in `set`, or text.len if there is none. */
size_t slice_find(struct slice text, const char *set);
bool slice_has_any(struct slice text, const char *set);
/* Both comparisons ignore the case of ASCII letters. */
bool slice_starts_with(struct slice text, const char *prefix);
bool slice_equals(struct slice text, const char *other);
#define SLICE_DIGITS "0123456789"

#endif
