/* common/base/std_fds.h: Ensures that file descriptors 0, 1 and 2 are open. */
#ifndef COMMON_BASE_STD_FDS_H
#define COMMON_BASE_STD_FDS_H

/* Opens /dev/null on each of stdin, stdout and stderr that is closed. Otherwise the next
 * file or socket would get that descriptor, and messages would be written into it. Call
 * this first in main(). */
void std_fds_ensure_open(void);

#endif
