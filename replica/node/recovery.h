/* replica/node/recovery.h: the start of a node: its state is that of the newest checkpoint that is whole, and of the log behind it.
 *
 * A checkpoint that is damaged, or that the disk does not give, is passed over: the one before it and the log say the same.
 * Nothing is written or removed before the whole log was read: a directory that is refused stays as it was. */
#ifndef REPLICA_NODE_RECOVERY_H
#define REPLICA_NODE_RECOVERY_H
#include <stdint.h>

#include "common/base/err.h"
#include "replica/core/core.h"
#include "replica/log/wal.h"
#include "replica/node/compaction.h"
#include "replica/node/node.h"

struct recovery {
    const struct node_config *config;
    /* Both are the caller's if recovery_run() returns ERR_OK. Else they are freed. */
    struct core *core;
    struct wal *wal;
    struct compaction kept;
    /* Read from the log. */
    uint64_t blocks;
    /* Number of the newest checkpoint that the disk did not give; 0: it gave all. */
    uint64_t unread;
};

/* Fills in all of *recovery. config must outlive it. Errors: as node_open(); logged. */
enum err recovery_run(const struct node_config *config, struct recovery *recovery);

#endif
