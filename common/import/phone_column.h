/* common/import/phone_column.h: Recognizes columns of phone numbers by a sample of their
 * cells. No I/O. `country` is the node's country calling code, or 0. */
#ifndef COMMON_IMPORT_PHONE_COLUMN_H
#define COMMON_IMPORT_PHONE_COLUMN_H
#include "common/import/survey.h"

/* Of the columns for which `eligible` is true, returns the one with the most phone numbers,
 * or COLUMNS_NONE. Most of its cells with a digit must be phone numbers. */
size_t phone_column_find(const struct survey *s, const bool eligible[COLUMNS_NONE],
                         unsigned country);

#endif
