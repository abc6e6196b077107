/* replica/ctl/lib/history/filter.h: which counts of a log a command is about. */
#ifndef REPLICA_CTL_LIB_HISTORY_FILTER_H
#define REPLICA_CTL_LIB_HISTORY_FILTER_H
#include <stdbool.h>
#include <stdint.h>

#include "replica/block/block.h"
#include "replica/block/streams.h"
#include "replica/ctl/lib/ctl.h"

/* Zero-initialised: all counts. */
struct history_filter {
    const char *counter, *node;  /* patterns as in a shell; NULL: any */
    const char *tag;             /* a part of the tag; NULL: any */
    bool from, to;               /* since_ms, until_ms are given */
    uint64_t since_ms, until_ms; /* the blocks' stamps: [since, until) */
};

/* Read --counter, --node, --tag, --since and --until. Returns false if one of them makes no sense, and writes so. */
bool history_filter_read(const struct ctl *ctl, struct history_filter *filter);

/* True if counts of this time are meant. */
bool history_time_meant(const struct history_filter *f, uint64_t ms);
/* True if counts of this block are meant. stream: NULL if its beginning is not known. */
bool history_block_meant(const struct history_filter *f, const struct block *block,
                         const struct stream *stream);
/* True if this op is a count, a correction or a retirement, and is meant. */
bool history_op_meant(const struct history_filter *f, const struct op *op);

#endif
