/* replica/ctl/lib/history/record.h: one count of a log, for people and for programs. */
#ifndef REPLICA_CTL_LIB_HISTORY_RECORD_H
#define REPLICA_CTL_LIB_HISTORY_RECORD_H
#include <jansson.h>
#include <stdbool.h>
#include <stdint.h>

#include "replica/block/block.h"
#include "replica/block/streams.h"
#include "replica/log/wal.h"

/* Its pointers are good only during the call that hands it over. */
struct history_count {
    const struct block *block;
    const struct op *op;
    const int64_t *final; /* its FINAL number, if a later block notes that; else NULL */
    const struct stream *stream; /* NULL: neither log nor checkpoint know its beginning */
    uint64_t index;              /* of those in its block that the filter lets through */
    bool last;                   /* of those */
    struct wal_mark before, after; /* the places around its block */
};

/* The count's number as far as the log knows it: the one from etcd, or else the node's own. */
struct history_number {
    int64_t value;
    const char *status; /* "FINAL", "PROVISIONAL", or "" if it is not known. Static */
};
struct history_number history_number(const struct history_count *count);

/* Returns one JSON object, as deploy/man/tallyctl-json.5 has it. The caller's; NULL without memory. */
json_t *history_json(const struct history_count *count);
/* "retire", "show", or "repeat" for what takes a count back; NULL of a count. */
const char *history_op(const struct op *op);
/* True of a correction or an import. Those of the first versions cannot be told from other counts. */
bool history_is_correction(const struct op *op);
/* The node's name; "?" if it is not known. */
const char *history_node(const struct history_count *count, char out[NODE_NAME_MAX + 1]);

#endif
