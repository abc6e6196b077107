/* common/import/decode/file_type.h: Recognizes files that no import can read, such as
 * .xls workbooks, databases and web pages, by their first 64 KiB. No I/O. Not thread-safe. */
#ifndef COMMON_IMPORT_DECODE_FILE_TYPE_H
#define COMMON_IMPORT_DECODE_FILE_TYPE_H
#include <stddef.h>

/* Returns what the file is and what to do about it, as a static phrase that follows
 * "FILE is". Returns NULL if the file may be importable text. */
const char *file_type_check(const char *text, size_t len);

#endif
