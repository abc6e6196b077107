/* replica/output/csv.h: texts of callers for a cell of a CSV file. It is UTF-8, and no spreadsheet runs it as a formula. Pure.
 * Such a text gets an apostrophe in front, which is a spreadsheet's own sign for a text, and so does one that has an apostrophe
 * there already. Behind that apostrophe a control byte, or one that is no UTF-8, is \xNN, and a backslash is \\. All other texts stay
 * as they are, so a reader can tell what the text was. */
#ifndef REPLICA_OUTPUT_CSV_H
#define REPLICA_OUTPUT_CSV_H
#include <stdbool.h>
#include <stddef.h>

enum { CSV_TEXT_MAX = 255 }; /* bytes of a text: notes are no longer */
enum { CSV_CELL_SIZE = 1 + 4 * CSV_TEXT_MAX + 1 };

/* True if the text gets an apostrophe: it is not UTF-8, has a control byte, or begins with an apostrophe or, also behind blanks, with one of
 * = + - @. A number such as -3 or +4930123456 gets none. */
bool csv_is_marked(const char *text, size_t len);
/* The cell, without quotes around it. */
void csv_write(const char *text, size_t len, char cell[CSV_CELL_SIZE]);
/* True for what a spreadsheet may take for a number or a date, unless it shows the number just so: such as 030123 and 2026-12. */
bool csv_is_changed(const char *text, size_t len);
/* Make the text again of a cell that was marked by csv_write(), or by sheet_put_text(), in its place. Returns its length. Other cells stay
 * as they are. */
size_t csv_read(char *cell, size_t len);

#endif
