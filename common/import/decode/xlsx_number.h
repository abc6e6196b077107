/* common/import/decode/xlsx_number.h: Converts a workbook's numeric cell to text. No I/O.
 * Source: ECMA-376 part 1, "numFmt". */
#ifndef COMMON_IMPORT_DECODE_XLSX_NUMBER_H
#define COMMON_IMPORT_DECODE_XLSX_NUMBER_H
#include <stdbool.h>

enum { XLSX_NUMBER_SIZE = 64 };
/* The error value that stands for a formula whose result was not saved. */
#define XLSX_NO_RESULT "#CALC!"

/* Returns a format code of the same kind as the built-in format `id`. */
const char *xlsx_number_builtin_format(unsigned long id);
/* Writes a date as in ISO 8601, and an integer with the leading zeros and the prefix, such as
 * +49, that its format adds. Other formatting, such as rounding and units, is ignored. `from_1904`
 * is the workbook's date system. Returns false if `value` is not a number. */
bool xlsx_number_format(const char *value, const char *format, bool from_1904,
                        char text[XLSX_NUMBER_SIZE]);

#endif
