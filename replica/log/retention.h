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
struct retention_limits {
    uint64_t
        bytes; /* that all of them may have. 0: none is set aside, and those there are go */
    uint64_t ms;   /* how long one is kept */
    uint64_t free; /* bytes that stay free for others on this file system */
};

struct retention;

/* disk must outlive *keeper. wall_ms: since 1970.
 * Errors: ERR_IO, ERR_MEMORY */
enum err retention_open(struct disk *disk, const struct retention_limits *limits,
                        uint64_t wall_ms, struct retention **retention);
struct disk *retention_disk(struct retention *k);
void retention_set_limits(struct retention *k, const struct retention_limits *limits);
/* Call this again and again. It removes one file at most, since that takes some milliseconds. ERR_IO: as of remove() of the inner disk. */
enum err retention_turn(struct retention *k, uint64_t wall_ms);
/* The next make that ends is not tried again: for a node that is about to be closed. */
void retention_end(struct retention *k);
void retention_close(struct retention *k);

/* The name of a file that was set aside. Reading returns false if it is no such name. */
void retention_name_format(uint64_t number, uint64_t seconds,
                           char name[DISK_NAME_MAX + 1]);
bool retention_name_read(const char *name, uint64_t *number, uint64_t *seconds);

#endif
