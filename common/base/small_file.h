/* common/base/small_file.h: Reads a file into the caller's buffer. */
#ifndef COMMON_BASE_SMALL_FILE_H
#define COMMON_BASE_SMALL_FILE_H
#include <stdbool.h>
#include <stddef.h>

#include "common/base/err.h"

/* Reads a whole file of at most `size` bytes. Logs nothing.
 * Errors: ERR_NOT_FOUND, ERR_TOO_LONG, ERR_IO (with the cause in errno) */
enum err small_file_read(const char *path, void *bytes, size_t size, size_t *len);

/* Reads at most the first `size` - 1 bytes of a file, and terminates them with a NUL.
 * Returns false, with "" in `text`, if the file is empty or unreadable. Logs nothing. */
bool small_file_read_text(const char *path, char *text, size_t size);

#endif
