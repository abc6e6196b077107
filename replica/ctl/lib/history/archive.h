/* replica/ctl/lib/history/archive.h: Gives tallyctl commands access to old log segments,
 * retained or archived. */
#ifndef REPLICA_CTL_LIB_HISTORY_ARCHIVE_H
#define REPLICA_CTL_LIB_HISTORY_ARCHIVE_H
#include <stdbool.h>

#include "replica/ctl/lib/ctl.h"
#include "replica/disk/disk.h"

enum past {
    PAST_WHOLE, /* Every archived segment was added, or there is no archive. */
    PAST_AWAY,  /* The archive cannot be read. */
    /* A damaged segment and all older ones are missing. with_archive_damaged() names the
     * file. */
    PAST_DAMAGED,
};

/* Adds the retained and archived segments to a disk opened by with_archive_open(). Prints
 * any problem unless `quiet` is set. */
enum past past_add(struct ctl *ctl, struct disk *disk, bool quiet);

#endif
