/* common/base/file_exists.h: Checks for files on a mount that may hang, and for programs
 * in PATH. */
#ifndef COMMON_BASE_FILE_EXISTS_H
#define COMMON_BASE_FILE_EXISTS_H
#include <limits.h>
#include <stdbool.h>

enum { FILE_EXISTS_TIMEOUT_S = 2 };

/* Returns true if `path` exists. Returns false if it does not, or if the file system does
 * not respond within FILE_EXISTS_TIMEOUT_S seconds. After a timeout, a detached thread
 * stays blocked on the check, possibly until the process exits. */
bool file_exists_timed(const char *path);

/* Searches the absolute directories in $PATH for an executable named `program`. Returns
 * true, with its full name in `path`, if there is one. */
bool file_exists_in_path(const char *program, char path[PATH_MAX]);

#endif
