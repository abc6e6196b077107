#include "replica/engine/dir/disk_full_wait.h"

#include <poll.h>
#include <signal.h>
#include <stdbool.h>
#include <stddef.h>

#include "common/base/free_space.h"
#include "common/base/log.h"

/* The first check is delayed longer: if startup fails although there is free space, a
 * fast restart loop would not help. */
enum { FIRST_CHECK_MS = 5000, CHECK_INTERVAL_MS = 1000 };

static bool has_free_space(void)
{
    return free_space_usable(free_space_here()) >= DISK_FULL_MIN_FREE;
}

void disk_full_wait(void)
{
    /* The event loop, which normally handles SIGTERM, is not running. */
    signal(SIGTERM, SIG_DFL);
    log_error("the disk is full, and startup needs free space on this file system: "
              "counting resumes automatically once %d MiB are free. No counts are lost",
              DISK_FULL_MIN_FREE / (1024 * 1024));
    poll(NULL, 0, FIRST_CHECK_MS);
    while (!has_free_space())
        poll(NULL, 0, CHECK_INTERVAL_MS);
}
