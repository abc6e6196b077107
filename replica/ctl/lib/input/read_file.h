/* replica/ctl/lib/input/read_file.h: Reads a whole import file into memory. */
#ifndef REPLICA_CTL_LIB_INPUT_READ_FILE_H
#define REPLICA_CTL_LIB_INPUT_READ_FILE_H
#include "replica/ctl/lib/ctl.h"

/* Reads the file named by the command-line argument `arg` ("-" for standard input) into
 * *text, which the caller frees even after an error. UTF-16, as saved by spreadsheets, is
 * converted to UTF-8. Prints an error and returns false if the file is unreadable,
 * above 2 GiB or 50 million lines, or rejected by file_type_check(). */
bool read_file_text(const struct ctl *ctl, const char *arg, char **text, size_t *len);

#endif
