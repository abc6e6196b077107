/* common/import/list_row.h: Makes the key and the value of a note from the cells of a row,
 * for notes_file.c. No I/O. */
#ifndef COMMON_IMPORT_LIST_ROW_H
#define COMMON_IMPORT_LIST_ROW_H
#include "common/import/notes_file.h"

/* The value of a row that has none. Its address distinguishes it from a cell that says 1. */
extern const struct slice list_row_one;

/* Sets the row's name, value and next key, and advances r->part. */
void list_row_parse(struct notes_file *r, struct notes_file_row *row);
/* Replaces tabs and line breaks in the value with spaces. Refuses the row if two stray
 * quotation marks seem to enclose whole rows. */
void list_row_join_lines(const struct notes_file *r, struct notes_file_row *row);
/* If the value is a spreadsheet's error, treats it as an empty cell, except that it never replaces
 * a stored value. */
void list_row_replace_error_value(const struct notes_file *r, struct notes_file_row *row);

/* Returns the key that a cell stands for, as a NUL-terminated string in `buffer` if the
 * options prepend, prefixes or keys change it. The cell may be in `buffer`. */
struct slice list_row_key_of(const struct import_options *options, struct slice cell,
                             char buffer[NOTES_FILE_KEY_SIZE]);
/* Applies those options to the row's key, and refuses it if it would join two numbers. */
void list_row_complete_key(const struct notes_file *r, struct notes_file_row *row);

void list_row_reject(struct notes_file_row *row, enum finding_kind kind,
                     const char *error);
/* `why` is a phrase that follows the key in the message. */
void list_row_reject_key(struct notes_file_row *row, const char *why);

#endif
