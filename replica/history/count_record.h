/* replica/history/count_record.h: One count read from the log, and its text and JSON
 * representations. */
#ifndef REPLICA_HISTORY_COUNT_RECORD_H
#define REPLICA_HISTORY_COUNT_RECORD_H
#include <jansson.h>
#include <stdbool.h>
#include <stdint.h>

#include "replica/block/block.h"
#include "replica/block/streams.h"
#include "replica/log/wal.h"

/* A count as passed to a history_fn callback. The pointers are valid only during that
 * call. */
struct history_count {
    const struct block *block;
    const struct op *op;
    /* the count's cluster-wide unique (FINAL) number, from a later log block, or NULL */
    const int64_t *final;
    /* Metadata of the chain of blocks (stream) that holds the count. NULL if the chain's
     * start is in neither the log nor the checkpoint. */
    const struct stream *stream;
    uint64_t index; /* position among the block's counts that match the filter */
    bool last;      /* true for the block's last count that matches the filter */
    struct wal_mark before, after; /* log positions before and after the block */
};

/* The counter value that a count (one increment) got, according to the log: the
 * cluster-wide unique (FINAL) one from etcd if it was logged, otherwise the one that the
 * node computed locally. */
struct history_number {
    int64_t value;
    /* static string: "FINAL" (unique cluster-wide), "PROVISIONAL" (one node's view), or
     * "" if unknown */
    const char *status;
};
struct history_number history_number(const struct history_count *count);

/* Returns the count as a JSON object (see deploy/man/tallyctl-json.5), or NULL if out of
 * memory. The caller owns the reference. */
json_t *history_json(const struct history_count *count);
/* Returns the log operation's name for output: "retire" (hides a counter from listings),
 * "show" (lists it again) or "repeat" (takes back a duplicate count). Returns NULL for an
 * ordinary count. */
const char *history_op_name(const struct op *op);
/* Returns true if the log operation is a manual adjustment or an import of a counter's
 * total. Those written by Tally's earliest versions are indistinguishable from ordinary
 * counts. */
bool history_is_correction(const struct op *op);
/* Returns the name of the node that made the count, or "?" if unknown. */
const char *history_node_name(const struct history_count *count,
                              char out[NODE_NAME_MAX + 1]);

#endif
