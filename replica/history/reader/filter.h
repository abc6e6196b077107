/* replica/history/reader/filter.h: Selects the counts in the log that a reader
 * passes on. */
#ifndef REPLICA_HISTORY_READER_FILTER_H
#define REPLICA_HISTORY_READER_FILTER_H
#include <stdbool.h>
#include <stdint.h>

#include "replica/block/block.h"
#include "replica/block/streams.h"

struct note_filter;

/* A zero-initialised filter matches all counts. */
struct history_filter {
    const char *counter, *node; /* shell patterns; NULL matches any name */
    /* substring of the tag (the free text logged with a count); NULL matches any tag */
    const char *tag;
    bool has_since, has_until;   /* whether since_ms and until_ms are set */
    uint64_t since_ms, until_ms; /* range of block timestamps: [since, until) */
    /* If not NULL, these changes of notes are selected instead of counts. */
    const struct note_filter *notes;
};

/* Returns true if the timestamp is within the filter's time range. */
bool history_filter_matches_time(const struct history_filter *f, uint64_t ms);
/* Returns true if the log block's timestamp and node match the filter. `stream` describes
 * the block's chain and names its node; it is NULL if unknown. */
bool history_filter_matches_block(const struct history_filter *f,
                                  const struct block *block, const struct stream *stream);
/* Returns true if the log operation increments, corrects or retires (hides) a counter,
 * and matches the filter's counter name and tag text, or if f->notes selects it. `rest`
 * has the block's remaining ops. */
bool history_filter_matches_op(const struct history_filter *f, const struct op *op,
                               const struct block_cursor *rest);

#endif
