/* replica/log/retention.h: keeps old segments of the log that no node needs any longer, for people who ask later who called.
 *
 * A disk for the node, around the log's own. When the node removes a segment, it is set aside under the name NUMBER-SECONDS.old: the seconds since
 * 1970 at that time. For the node it is gone, so a start reads none of them. All that they take counts as free room, and
 * the oldest ones go as soon as it is needed: the node never lacks room because of them. */
#ifndef REPLICA_LOG_RETENTION_H
#define REPLICA_LOG_RETENTION_H
#include <stdbool.h>
#include <stdint.h>

#include "common/base/err.h"
#include "replica/disk/disk.h"

/* All zero: nothing is kept, nor looked for. */
struct keeper_limits {
    uint64_t
        bytes; /* that all of them may have. 0: none is set aside, and those there are go */
    uint64_t ms;   /* how long one is kept */
    uint64_t free; /* bytes that stay free for others on this file system */
};

struct keeper;

/* disk must outlive *keeper. wall_ms: since 1970.
 * Errors: ERR_IO, ERR_MEMORY */
enum err keeper_open(struct disk *disk, const struct keeper_limits *limits,
                     uint64_t wall_ms, struct keeper **keeper);
struct disk *keeper_disk(struct keeper *k);
void keeper_set_limits(struct keeper *k, const struct keeper_limits *limits);
/* Call this again and again. It removes one file at most, since that takes some milliseconds. ERR_IO: as of remove() of the inner disk. */
enum err keeper_turn(struct keeper *k, uint64_t wall_ms);
/* The next make that ends is not tried again: for a node that is about to be closed. */
void keeper_end(struct keeper *k);
void keeper_close(struct keeper *k);

/* The name of a file that was set aside. Reading returns false if it is no such name. */
void keeper_name_format(uint64_t number, uint64_t seconds, char name[DISK_NAME_MAX + 1]);
bool keeper_name_read(const char *name, uint64_t *number, uint64_t *seconds);

#endif
