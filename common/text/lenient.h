/* common/text/lenient.h: tally.conf as people type, paste and save it, read as they mean it. No I/O.
 * Nobody sees the difference between a blank and a non-breaking space, so both are blanks here; a character without
 * width, such as a byte order mark in the middle of a file, counts as nothing. Web pages and word processors also
 * replace plain quotes by typographic ones.
 * Texts end with a NUL byte. `to` needs room for as many bytes as `from` has, and the NUL. */
#ifndef COMMON_TEXT_LENIENT_H
#define COMMON_TEXT_LENIENT_H
#include <stdbool.h>
#include <stddef.h>

/* True if a file with this content is UTF-16, as some programs of Windows save it. */
bool lenient_is_utf16(const char *text, size_t len);

bool lenient_is_utf8(const char *text);
/* What to tell people if it is not. */
extern const char lenient_not_utf8[];

/* Returns the first character of text that is no blank. */
const char *lenient_skip_blanks(const char *text);

/* The name of a setting or section, which is len bytes long: with one blank between words and none around them. */
void lenient_name(const char *from, size_t len, char *to);
/* The same text in small letters. */
void lenient_lower(const char *from, char *to);

/* The value of a setting, without quotes around it and without a comment. A comment begins with '#' or ';' behind a
 * blank, but not inside the quotes. */
void lenient_value(const char *from, char *to);

/* The same for a text that people will read: '#' is part of it, because songs, colors and rooms are written with it. */
void lenient_text(const char *from, char *to);
/* A value, or a part of it, without quotes if they enclose all of it. */
void lenient_unquote(const char *from, char *to);

/* The value of a script's line: '#' is part of it, and so is a ';' inside quotes. Quotes stay, and become plain ones.
 * What they enclose stays as it is. */
void lenient_script(const char *from, char *to);

/* The value byte for byte, up to a ';' behind a blank: a path that exists may be written so. */
void lenient_literal(const char *from, char *to);

/* Returns why this path was probably not meant as it stands, or NULL. */
const char *lenient_path_fault(const char *path);

#endif
