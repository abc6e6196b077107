/* common/text/csv_escape.h: Escapes untrusted text for CSV cells, so that the output is valid
 * UTF-8 and no spreadsheet evaluates it as a formula (CSV injection). No I/O.
 * Unsafe text is prefixed with an apostrophe, the spreadsheet marker for literal text. In
 * such a cell, control bytes and invalid UTF-8 become \xNN and a backslash becomes \\.
 * Text that already starts with an apostrophe is escaped too, and all other text is
 * unchanged, so the encoding is reversible. */
#ifndef COMMON_TEXT_CSV_ESCAPE_H
#define COMMON_TEXT_CSV_ESCAPE_H
#include <stdbool.h>
#include <stddef.h>

enum { CSV_TEXT_MAX = 512 }; /* max. input bytes; equals the longest listed key */
enum { CSV_CELL_SIZE = 1 + 4 * CSV_TEXT_MAX + 1 };

/* Returns true if the text contains invalid UTF-8 or a control byte, starts with an
 * apostrophe, or starts with one of = + - @ after optional whitespace. Plain numbers such
 * as -3 or +4930123456 need no escaping. */
bool csv_needs_escape(const char *text, size_t len);
/* Writes the text, escaped if necessary, to `cell` as a NUL-terminated string. Does not
 * add the enclosing double quotes. */
void csv_escape(const char *text, size_t len, char cell[CSV_CELL_SIZE]);
/* Like csv_escape(), for a comma-separated file. In many locales a spreadsheet splits its
 * lines at semicolons instead, even within quotes. If that would expose a formula, the
 * text is escaped, and its semicolons become \x3b. A phone number is not a formula. */
void csv_escape_for_commas(const char *text, size_t len, char cell[CSV_CELL_SIZE]);
/* Reverses the escaping of the functions above or of spreadsheet_put_text() in place, and
 * returns the new length. A cell that none of them escaped is left unchanged. */
size_t csv_unescape(char *cell, size_t len);

#endif
