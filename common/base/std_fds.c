#include "common/base/std_fds.h"

#include <fcntl.h>
#include <unistd.h>

void standard_fill(void)
{
    int fd;

    /* For reading only, so that a program still notices that its output goes nowhere. */
    do {
        fd = open("/dev/null", O_RDONLY);
    } while (fd >= 0 && fd <= STDERR_FILENO);
    if (fd >= 0)
        close(fd);
}
