/* replica/ctl/cmd/restore/restored.h: what restore writes into the new log, as a node without its process. */
#ifndef REPLICA_CTL_CMD_RESTORE_RESTORED_H
#define REPLICA_CTL_CMD_RESTORE_RESTORED_H
#include <stdint.h>

#include "common/base/err.h"
#include "replica/block/crypto.h"

/* The reason of the corrections that skip numbers. */
#define SKIP_REASON "restore --skip"

struct restored {
    const struct key_pair *key;
    /* With a new key: the former one, so that the node still knows who has voted. NULL: there is none. */
    const struct key_pair *former;
    const char *name; /* the node's */
    uint64_t segment_bytes;
    /* Add so much to every counter, because callers may have heard these numbers after the backup was made. */
    int32_t numbers;
    const char *pattern; /* only to counters that match it; NULL: to all */
};

/* Write it in a stream of its own. Call this in the state directory, which no tallyd uses. All is durable on ERR_OK.
 * *counters: how many were corrected.
 * Errors: ERR_RANGE  a total would pass 2^62
 *         as node_open(); ERR_FULL */
enum err restored_write(const struct restored *restored, uint64_t *counters);

#endif
