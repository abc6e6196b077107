#include "common/base/std_fds.h"

#include <fcntl.h>
#include <unistd.h>

void std_fds_ensure_open(void)
{
    int fd;

    /* Open read-only, so that writes still fail and the program notices the lost
     * output. */
    do {
        fd = open("/dev/null", O_RDONLY);
    } while (fd >= 0 && fd <= STDERR_FILENO);
    if (fd >= 0)
        close(fd);
}
