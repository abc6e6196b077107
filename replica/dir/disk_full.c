#include "replica/dir/disk_full.h"

#include <poll.h>
#include <signal.h>
#include <stdbool.h>
#include <sys/statvfs.h>

#include "common/base/log.h"

/* The first look comes late: where there is room, and a start fails all the same, nothing is gained by haste. */
enum { LOOK_MS = 5000, LOOK_AGAIN_MS = 1000 };

static bool has_room(void)
{
    struct statvfs fs;

    return statvfs(".", &fs) != 0 || fs.f_bavail * fs.f_frsize >= ROOM_NEEDED;
}

void room_wait(void)
{
    signal(SIGTERM, SIG_DFL); /* The loop, which listens to it, does not run. */
    log_error(
        "the disk is full, and this file system needs room for a start: counting goes on by itself once %d MiB are free. "
        "Nothing that was counted is lost",
        ROOM_NEEDED / (1024 * 1024));
    poll(NULL, 0, LOOK_MS);
    while (!has_room())
        poll(NULL, 0, LOOK_AGAIN_MS);
}
