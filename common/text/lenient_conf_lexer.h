/* common/text/lenient_conf_lexer.h: Tolerant lexing of tally.conf, whose text is often pasted from
 * web pages and word processors. No I/O.
 * Unicode spaces such as the non-breaking space count as whitespace. Zero-width
 * characters, such as a byte order mark in the middle of a file, are ignored. Typographic
 * quotes are accepted in place of ASCII quotes.
 * Strings are NUL-terminated. The output buffer `to` must be at least as large as the
 * input `from`, including the NUL. */
#ifndef COMMON_TEXT_LENIENT_CONF_LEXER_H
#define COMMON_TEXT_LENIENT_CONF_LEXER_H
#include <stdbool.h>
#include <stddef.h>

/* Returns true if the first two bytes suggest UTF-16, which some Windows editors
 * write. */
bool lenient_is_utf16(const char *text, size_t len);

/* Error message for a line that is not valid UTF-8. */
extern const char lenient_not_utf8[];

/* Skips whitespace and zero-width characters. Returns a pointer to the first visible
 * character, or to the terminating NUL. */
const char *lenient_skip_spaces(const char *text);

/* Copies a setting or section name of `len` bytes, trimming both ends and collapsing each
 * run of whitespace to one space. */
void lenient_name(const char *from, size_t len, char *to);
/* Copies a string, converting ASCII letters to lower case. */
void lenient_lower(const char *from, char *to);

/* Copies a setting's value without its enclosing quotes or trailing comment. A comment
 * starts at a '#' or ';' that begins a word outside the quotes. */
void lenient_value(const char *from, char *to);

/* Copies a display text without its enclosing quotes or trailing comment. Only ';' starts
 * a comment, because '#' occurs in song titles, colors and room numbers. */
void lenient_text(const char *from, char *to);
/* Copies a string, removing quotes that enclose all of it. Does not strip comments. */
void lenient_unquote(const char *from, char *to);

/* Copies the value of a script line up to its comment, which starts at an unquoted ';'
 * that begins a word ('#' is ordinary text). Quotes are kept and converted to ASCII; the
 * quoted text is copied unchanged. */
void lenient_script(const char *from, char *to);

/* Copies a value verbatim, apart from trimming it and dropping a " ;" comment. This
 * allows an existing path with unusual characters to be used exactly as written. */
void lenient_literal(const char *from, char *to);

/* Returns a static error message if `path` looks like a user error, such as "~/x",
 * "$HOME/x" or a URL. Otherwise returns NULL. */
const char *lenient_check_path(const char *path);

#endif
