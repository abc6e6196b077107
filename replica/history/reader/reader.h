/* replica/history/reader/reader.h: Iterates over the counts in a node's log files, in
 * log order. The node may be running. The working directory must be its state
 * directory. Errors and warnings go to the host. */
#ifndef REPLICA_HISTORY_READER_READER_H
#define REPLICA_HISTORY_READER_READER_H
#include <stdbool.h>
#include <stdint.h>

#include "replica/block/block.h"
#include "replica/block/streams.h"
#include "replica/disk/disk.h"
#include "replica/history/count_record.h"
#include "replica/history/coverage.h"
#include "replica/history/reader/filter.h"
#include "replica/history/reader/host.h"
#include "replica/log/wal.h"

/* Called for each count that matches the filter. Returns false to stop reading. */
typedef bool history_fn(void *arg, const struct history_count *count);

struct history {
    struct history_host host;
    struct history_filter filter;
    /* If true, look up each count's cluster-wide unique (FINAL) number, which a later log
     * block records, and delay the count until the number is known or the log ends. */
    bool finals;
    /* If true, also read old log segments (.old files and the archive), and warn if part
     * of the requested range is no longer available. */
    bool use_archive;
    /* If true, the callback gets each block of the log once, without an op or hashes.
     * The filter then only determines which gaps are reported. */
    bool all_blocks;
    /* With all_blocks, segments that have only blocks before this time may be skipped. */
    uint64_t blocks_since_ms;
    /* A read without a start position covers only this many segments before its limit,
     * or all if 0. It sets `has_older` if this limit excluded any. */
    size_t max_segments;
    bool has_older;
    /* Such a read also sets when the oldest segment that it found was begun, and when the
     * first one that it read was. The second is 0 if no segment was skipped. */
    uint64_t log_start_ms, skipped_until_ms;
    /* Requested counts are missing, and a warning was reported. */
    bool incomplete;
    /* The end of the latest gap or damage found so far; 0 if there is none. */
    uint64_t missing_until_ms;
    /* Private: the check for missing counts has run, so do not warn again. */
    bool missing_reported;
    /* Private: the gaps among the blocks read, and the end of the last one reported. */
    struct coverage coverage;
    uint64_t reported_gap_ms;
    /* The last read held back counts whose numbers from etcd are not in the log
     * yet. */
    bool finals_pending;
    /* For each known stream (the chain of log blocks from one run of a node): the node's
     * name, and whether the numbers that it computes locally are unique cluster-wide. */
    struct streams streams;
    /* The table `streams` describes every chain of log blocks that starts before this log
     * position. */
    uint64_t streams_lsn;
    struct wal_mark at; /* The position at which the next read resumes. */
    /* If false, `at` is unset, and the next read chooses its start from the filter and
     * `max_segments`. */
    bool has_position;
    /* Private: no count after this LSN matches the filter; 0 if unknown. */
    uint64_t until_lsn;
    /* The resume position `at` is known to be in this log, and the table `streams`
     * describes every chain of log blocks that starts before it. */
    bool validated;
    /* Set this before a read to keep its files open, so that the following read sees the
     * same files even if the node removes some. Each read clears the flag. */
    bool keep_files_open;
    /* Private: snapshot of the log's files, or NULL if none is open. */
    struct disk *disk;
};

/* The part of the log that is safe to read. A running node may be writing beyond it. */
struct history_range {
    uint64_t first, limit; /* LSNs; `limit` is 0 if the log is empty */
    /* If not 0, the blocks after this LSN are only searched for FINAL numbers. */
    uint64_t deliver_limit;
    /* Hold back recent counts that still lack their FINAL numbers. */
    bool wait_for_finals;
};

/* Takes that range from the member "log" of a running node's response. */
void history_lsn_range_of(const json_t *status, uint64_t *first, uint64_t *limit);

/* Prepares to read the log: loads from the newest readable checkpoint which node wrote
 * each chain of blocks. The caller zero-initialises *h and sets `host`, `filter` and any
 * options. */
enum err history_load(struct history *h);
void history_close(struct history *h);
/* Returns true if the log that has been read is that of a cluster. */
bool history_has_several_nodes(const struct history *h);
/* Calls fn for each matching count in the range. If fn stops at a block's last matching
 * count, the next read resumes after that block; if it stops earlier, the next read repeats
 * the whole block. */
enum err history_scan(struct history *h, const struct history_range *range,
                      history_fn *fn, void *arg);

/* The result of history_check_position(). */
enum history_position {
    HISTORY_VALID,
    /* The log starts after the resume position: that part has been removed. */
    HISTORY_RELEASED,
    HISTORY_OTHER_LOG,  /* The position belongs to another log. */
    HISTORY_UNREADABLE, /* The log cannot be read; an error was reported. */
};
/* Checks whether reading can resume at h->at in a log that spans the LSNs from `first` to
 * `limit`. The log is scanned only if h->validated is false, so clear that flag whenever
 * the log may have been replaced. */
enum history_position history_check_position(struct history *h, uint64_t first,
                                             uint64_t limit);

#endif
