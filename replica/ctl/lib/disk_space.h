/* replica/ctl/lib/disk_space.h: how much room is left on the file system of the state directory,
 * which is the working directory. */
#ifndef REPLICA_CTL_LIB_DISK_SPACE_H
#define REPLICA_CTL_LIB_DISK_SPACE_H
#include <stdbool.h>
#include <stdint.h>

#include "replica/output/out.h"

struct room {
    uint64_t free, size;          /* bytes, for this user */
    uint64_t inodes_free, inodes; /* inodes 0: the file system has no limit of them */
};

/* Returns false if that is not known: all is 0 then. */
bool room_look(struct room *room);

/* "12 GiB of 40 GiB are free" */
enum { ROOM_TEXT_SIZE = 2 * CTL_SIZE_SIZE + 16 };
void room_format(const struct room *room, char out[ROOM_TEXT_SIZE]);

#endif
