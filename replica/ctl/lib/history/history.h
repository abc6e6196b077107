/* replica/ctl/lib/history/history.h: Iterates over the counts in a node's log files, in
 * log order. The node may be running. */
#ifndef REPLICA_CTL_LIB_HISTORY_HISTORY_H
#define REPLICA_CTL_LIB_HISTORY_HISTORY_H
#include <stdbool.h>
#include <stdint.h>

#include "replica/block/block.h"
#include "replica/block/streams.h"
#include "replica/ctl/lib/ctl.h"
#include "replica/ctl/lib/history/filter.h"
#include "replica/disk/disk.h"
#include "replica/history/count_record.h"
#include "replica/history/coverage.h"
#include "replica/log/wal.h"

/* Called for each count that matches the filter. Returns false to stop reading. */
typedef bool history_fn(void *arg, const struct history_count *count);

struct history {
    struct ctl *ctl;
    struct history_filter filter;
    /* If true, look up each count's cluster-wide unique (FINAL) number, which a later log
     * block records, and delay the count until the number is known or the log ends. If
     * the node is running, history_read() waits a few seconds for the numbers of the
     * newest counts. */
    bool finals;
    /* If true, also read old log segments (.old files and the archive), and warn if part
     * of the requested range is no longer available. */
    bool use_archive;
    /* If true, the callback gets each block of the log once, without an op or hashes.
     * The filter then only determines which gaps are reported. */
    bool all_blocks;
    /* A read without a start position covers only this many of the newest segments, or
     * all if 0. It sets `has_older` if this limit excluded any. */
    size_t max_segments;
    bool has_older;
    /* Private: requested counts are missing, and a warning was printed. */
    bool incomplete;
    /* Private: the check for missing counts has run, so do not warn again. */
    bool missing_reported;
    /* Private: the gaps among the blocks read, and the end of the last one reported. */
    struct coverage coverage;
    uint64_t reported_gap_ms;
    /* Private: the last read held back counts whose numbers from etcd are not in the log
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

/* Prepares to read the log: loads from the newest readable checkpoint which node wrote
 * each chain of blocks. The caller zero-initialises *h and sets `ctl`, `filter` and any
 * options. Prints any error. */
enum ctl_exit history_open(struct history *h);
void history_close(struct history *h);
/* Returns the exit code for a command that has finished reading: CTL_INCOMPLETE if `code`
 * is CTL_OK but requested counts were missing, otherwise `code`. */
enum ctl_exit history_exit_code(const struct history *h, enum ctl_exit code);
/* Calls fn for each matching count up to the current durable end of the log. If fn stops
 * at a block's last matching count, the next read resumes after that block; if it stops
 * earlier, the next read repeats the whole block. */
enum ctl_exit history_read(struct history *h, history_fn *fn, void *arg);
/* Like history_read(), for a log that is known to span the LSNs from `first` to `limit`.
 * Does not wait for the newest counts to get their numbers from etcd. */
enum ctl_exit history_read_to(struct history *h, uint64_t first, uint64_t limit,
                              history_fn *fn, void *arg);

/* The result of history_check_position(). */
enum history_position {
    HISTORY_VALID,
    /* The log starts after the resume position: that part has been removed. */
    HISTORY_RELEASED,
    HISTORY_OTHER_LOG,  /* The position belongs to another log. */
    HISTORY_UNREADABLE, /* The log cannot be read; an error was printed. */
};
/* Checks whether reading can resume at h->at in a log that spans the LSNs from `first` to
 * `limit`. The log is scanned only if h->validated is false, so clear that flag whenever
 * the log may have been replaced. */
enum history_position history_check_position(struct history *h, uint64_t first,
                                             uint64_t limit);

/* Buffer size for a log position as text: "LSN-CHECKSUM", both in hexadecimal, as --from
 * accepts it. */
enum { HISTORY_POSITION_SIZE = 36 };
void history_position_format(const struct wal_mark *mark,
                             char out[HISTORY_POSITION_SIZE]);
bool history_position_parse(const char *text, struct wal_mark *mark);
/* Prints to standard error the --from option that resumes at `mark`. */
void history_print_resume_hint(const struct wal_mark *mark);

/* Gets the range of LSNs that is safe to read: a running node may be writing beyond
 * *limit. *limit is 0 if its log is empty. If the node is not running, the range is 0 to
 * UINT64_MAX. */
enum ctl_exit history_lsn_range(struct ctl *ctl, uint64_t *first, uint64_t *limit);
/* Like history_lsn_range(), but takes the range from a running node's status response. */
void history_lsn_range_of(const json_t *status, uint64_t *first, uint64_t *limit);

#endif
