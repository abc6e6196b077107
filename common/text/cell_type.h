/* common/text/cell_type.h: Predicts which texts a spreadsheet converts to another type
 * when it opens a file. No I/O. server/api/console/csv.js has the same rules. */
#ifndef COMMON_TEXT_CELL_TYPE_H
#define COMMON_TEXT_CELL_TYPE_H
#include <stdbool.h>

/* Returns true if a spreadsheet may read the text as a number, amount, date, time or
 * Boolean, and save it differently: 030123, $5, Dec 24, 5 pm, true. Words are recognized
 * in English, French, German and Spanish. */
bool cell_type_is_converted(const char *text);

#endif
