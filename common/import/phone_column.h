/* common/import/phone_column.h: Recognizes columns of phone numbers or dialing codes by a
 * sample of their cells. No I/O. `country` is the node's country calling code, or 0. */
#ifndef COMMON_IMPORT_PHONE_COLUMN_H
#define COMMON_IMPORT_PHONE_COLUMN_H
#include "common/import/survey.h"

enum phone_evidence {
    PHONES_UNLIKELY,
    PHONES_POSSIBLE, /* nearly all cells have the digits of one, as account numbers may */
    PHONES_NATIONAL, /* nearly all are the bare digits of a number in the node's country */
    PHONES_LIKELY,   /* most are punctuated, but in a way that the node stores as text */
    PHONES_EVIDENT,  /* most are written as one, or the title says so */
};

enum phone_evidence phone_column_judge(const struct survey *s, size_t column,
                                       unsigned country);
/* Returns the fullest of the eligible columns whose cells are more evidently phone numbers
 * than those of `key`, or COLUMNS_NONE. National and evident keys have no such rival. */
size_t phone_column_find(const struct survey *s, const bool eligible[COLUMNS_NONE],
                         size_t key, unsigned country);
/* Returns the first eligible column that may hold phone numbers without their area code, or
 * COLUMNS_NONE. They resemble identifiers, so they are a rival only to row numbers. */
size_t phone_column_find_local(const struct survey *s, const bool eligible[COLUMNS_NONE]);
/* Returns the first eligible column of phone numbers in quotation marks, as in rows of SQL, or
 * COLUMNS_NONE. If the column `key` has such numbers too, it has no rival. */
size_t phone_column_find_quoted(const struct survey *s, const bool eligible[COLUMNS_NONE],
                                size_t key, unsigned country);
/* Returns the first eligible column of dialing codes, or COLUMNS_NONE. */
size_t phone_column_find_codes(const struct survey *s, const bool eligible[COLUMNS_NONE]);

#endif
