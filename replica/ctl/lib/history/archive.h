/* replica/ctl/lib/history/archive.h: Gives tallyctl commands access to old log segments,
 * retained or archived. */
#ifndef REPLICA_CTL_LIB_HISTORY_ARCHIVE_H
#define REPLICA_CTL_LIB_HISTORY_ARCHIVE_H
#include <stdbool.h>

#include "replica/ctl/lib/ctl.h"
#include "replica/disk/disk.h"

enum history_archive_status {
    HISTORY_ARCHIVE_COMPLETE, /* Every archived segment was added, or there is no archive. */
    HISTORY_ARCHIVE_UNREADABLE, /* The archive cannot be read. */
    /* A damaged segment and all older ones are missing. with_archive_damaged() names the
     * file. */
    HISTORY_ARCHIVE_DAMAGED,
};

/* Adds the retained and archived segments to a disk opened by with_archive_open(). Prints
 * any problem unless `quiet` is set. */
enum history_archive_status history_archive_add(struct ctl *ctl, struct disk *disk,
                                                bool quiet);

#endif
