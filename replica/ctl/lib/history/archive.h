/* replica/ctl/lib/history/archive.h: the archive of a node's log, for commands that read what was counted long ago. */
#ifndef REPLICA_CTL_LIB_HISTORY_ARCHIVE_H
#define REPLICA_CTL_LIB_HISTORY_ARCHIVE_H
#include <stdbool.h>

#include "replica/ctl/lib/ctl.h"
#include "replica/disk/disk.h"

enum past {
    PAST_WHOLE,   /* all that the archive has is there; or there is no archive */
    PAST_AWAY,    /* the archive cannot be read */
    PAST_DAMAGED, /* a segment in there is damaged, and so that one and all before it are missing: disk_past_damaged() names it */
};

/* Add old segments that were set aside, and the archive's, to a disk of disk_past_open(). What is wrong is told, unless `quiet`. */
enum past past_add(struct ctl *ctl, struct disk *disk, bool quiet);

#endif
