/* common/base/file_exists.h: whether a file is there, on a mount that may hang. */
#ifndef COMMON_BASE_FILE_EXISTS_H
#define COMMON_BASE_FILE_EXISTS_H
#include <limits.h>
#include <stdbool.h>

enum { EXISTS_WAIT_S = 2 };

/* Returns false also if the mount does not answer within EXISTS_WAIT_S. A thread waits for it then until the process ends. */
bool exists_soon(const char *path);

/* True if a folder of PATH, given from the root, has a program of this name. Its path is written then. */
bool exists_in_path(const char *program, char path[PATH_MAX]);

#endif
