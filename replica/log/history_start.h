/* replica/log/history_start.h: Finds how far back the history in a log directory reaches. */
#ifndef REPLICA_LOG_HISTORY_START_H
#define REPLICA_LOG_HISTORY_START_H
#include <stdint.h>

#include "replica/disk/disk.h"

/* Returns the timestamp of the first block in the oldest segment, retained or live, that
 * begins with a readable one, in milliseconds since 1970. Returns 0 if there is none. */
uint64_t history_start_ms(struct disk *disk);

#endif
