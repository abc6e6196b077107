/* common/base/free_space.h: The free space of a file system, and whether two files share it. */
#ifndef COMMON_BASE_FREE_SPACE_H
#define COMMON_BASE_FREE_SPACE_H
#include <stdbool.h>
#include <stdint.h>

struct free_space {
    /* In bytes. Both are 0 if the size is unknown: the file system cannot be examined, or it
     * reports none, as some FUSE and network file systems do. `free` is what an unprivileged user
     * can allocate. */
    uint64_t free, size;
    uint64_t inodes_free, inodes; /* `inodes` is 0 if there is no limit */
};

/* Examines the file system of `path`, or of the descriptor `fd` if `path` is NULL. */
struct free_space free_space_of(int fd, const char *path);
/* Examines the file system of the working directory. */
struct free_space free_space_here(void);
/* Returns the bytes that a writer may count on. If the size is unknown, that is INT64_MAX. */
uint64_t free_space_usable(struct free_space space);
/* Returns true if the open directory `dir` and the directory `path` use the same free space. */
bool free_space_is_shared(int dir, const char *path);

#endif
