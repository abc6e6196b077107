/* common/import/label_row.h: Extracts the phone from a row of a staff list, and finds the
 * rows that have none. No I/O. */
#ifndef COMMON_IMPORT_LABEL_ROW_H
#define COMMON_IMPORT_LABEL_ROW_H
#include "common/import/notes_file.h"

/* Returns the digits of "x201", "Ext. 201" or "-201", and any other cell unchanged. Full-width
 * digits, as East Asian keyboards type them, are converted into `digits`. */
struct slice label_row_phone(struct slice cell, char digits[KEY_CELL_DIGITS_SIZE]);
/* Returns true for "201", "*98", and "b-201" with its site's prefix. */
bool label_row_is_phone(struct slice key);
/* Returns true for a cell that stands for an empty one, such as "n/a" or "-". */
bool label_row_is_placeholder(struct slice cell);
bool label_row_is_total(const struct notes_file *r, const struct notes_file_row *row);
/* Skips a total or a placeholder, reduces the phone to its digits, and splits
 * "201 Room 201" in a file of one column. A phone with a stored label stays as it is, and so do
 * all if the option keys=as-is is given. */
void label_row_check(const struct notes_file *r, struct notes_file_row *row);

#endif
