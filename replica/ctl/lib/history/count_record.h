/* replica/ctl/lib/history/count_record.h: One count read from the log, and its text and JSON
 * representations. */
#ifndef REPLICA_CTL_LIB_HISTORY_COUNT_RECORD_H
#define REPLICA_CTL_LIB_HISTORY_COUNT_RECORD_H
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
    /* FINAL number that a later block assigns to the count, or NULL */
    const int64_t *final;
    /* NULL if the stream's start is in neither the log nor the checkpoint */
    const struct stream *stream;
    uint64_t index; /* position among the block's counts that match the filter */
    bool last;      /* true for the block's last count that matches the filter */
    struct wal_mark before, after; /* log positions before and after the block */
};

/* A count's number according to the log: the FINAL number from etcd if one was logged,
 * otherwise the number that the node computed locally. */
struct history_number {
    int64_t value;
    const char *status; /* static string: "FINAL", "PROVISIONAL", or "" if unknown */
};
struct history_number history_number(const struct history_count *count);

/* Returns the count as a JSON object (see deploy/man/tallyctl-json.5), or NULL if out of
 * memory. The caller owns the reference. */
json_t *history_json(const struct history_count *count);
/* Returns "retire", "show", or "repeat" (which takes back a duplicate count). Returns
 * NULL for an ordinary count. */
const char *history_op_name(const struct op *op);
/* Returns true if the op is a correction or an import. Those written by the earliest
 * versions are indistinguishable from ordinary counts. */
bool history_is_correction(const struct op *op);
/* Returns the name of the node that made the count, or "?" if unknown. */
const char *history_node_name(const struct history_count *count,
                              char out[NODE_NAME_MAX + 1]);

#endif
