/* replica/ctl/lib/disk_space.h: Formats the free space of a file system. */
#ifndef REPLICA_CTL_LIB_DISK_SPACE_H
#define REPLICA_CTL_LIB_DISK_SPACE_H
#include "common/base/free_space.h"
#include "common/text/quantity.h"

enum { DISK_SPACE_TEXT_SIZE = 2 * QUANTITY_TEXT_SIZE + 32 };

/* Formats the free space as, for example, "12 GiB of 40 GiB free". */
void disk_space_format(const struct free_space *space, char out[DISK_SPACE_TEXT_SIZE]);

#endif
