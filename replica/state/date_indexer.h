/* replica/state/date_indexer.h: Keeps the log's date index (log/date_index.h) up to date. Each update
 * runs in a thread of its own, because it may have to read years of segments, or wait for the archive.
 * The working directory must be the state directory. */
#ifndef REPLICA_STATE_DATE_INDEXER_H
#define REPLICA_STATE_DATE_INDEXER_H
#include <stdint.h>

#include "replica/engine/backfill/status.h"
#include "replica/engine/node/node.h"

/* Zero-initialize it. */
struct date_indexer {
    struct date_update *update; /* the one that is running, or NULL */
    uint64_t next_ms;           /* No update starts before this monotonic time. */
    /* What the last successful update has seen: */
    struct indexed_log {
        uint64_t end_lsn, oldest_segment, fetched_bytes;
        enum backfill_state fetch_state;
        bool erases;
    } indexed;
};

/* Starts or finishes an update if one is due. `archive` is a path, or NULL. Returns when to call it
 * again, or UINT64_MAX if only a change of the log can cause work. */
uint64_t date_indexer_turn(struct date_indexer *indexer, struct node *node,
                           const char *archive, const struct backfill_status *fetch,
                           uint64_t now_ms);
/* Waits up to a second for a running update, which saves what it has read. */
void date_indexer_stop(struct date_indexer *indexer);

#endif
