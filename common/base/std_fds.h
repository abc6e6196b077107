/* common/base/std_fds.h: the three files that each program begins with. */
#ifndef COMMON_BASE_STD_FDS_H
#define COMMON_BASE_STD_FDS_H

/* Fill standard input, output and error with /dev/null if the program was started without them. Otherwise the next file or
 * socket that it opens gets their number, and messages are written into that. To be called first of all. */
void standard_fill(void);

#endif
