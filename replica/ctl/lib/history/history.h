/* replica/ctl/lib/history/history.h: the counts that a log's files hold, one after another, also of a node that runs. */
#ifndef REPLICA_CTL_LIB_HISTORY_HISTORY_H
#define REPLICA_CTL_LIB_HISTORY_HISTORY_H
#include <stdbool.h>
#include <stdint.h>

#include "replica/block/block.h"
#include "replica/block/streams.h"
#include "replica/ctl/lib/ctl.h"
#include "replica/ctl/lib/history/filter.h"
#include "replica/ctl/lib/history/record.h"
#include "replica/disk/disk.h"
#include "replica/log/wal.h"

/* False ends the reading. */
typedef bool history_fn(void *arg, const struct history_count *count);

struct history {
    struct ctl *ctl;
    struct history_filter filter;
    /* Look for the counts' FINAL numbers. A count is then given on once its number is known, or at the end. While the node
     * runs, history_read() waits some seconds for the numbers that the last counts still lack. */
    bool finals;
    /* Read old segments from the archive, too, and tell if the log no longer has something that was asked for. */
    bool past;
    /* A reading that begins anew reads only the last so many segments; 0: all. `cut` is then true if there are more. */
    size_t recent;
    bool cut;
    bool lacks; /* history.c's: something that was asked for is missing, which was told */
    bool told;  /* history.c's: what is missing was told, if anything is */
    bool awaits; /* history.c's: the last reading left such counts to the next one */
    struct streams streams; /* names of nodes, and what their numbers are */
    uint64_t streams_lsn;   /* all streams that began before this place are in there */
    struct wal_mark at;     /* read up to here; where reading goes on */
    bool begun;             /* `at` says where; else with the oldest kept */
    uint64_t
        until_lsn; /* history.c's: nothing that is meant stands behind it; 0: not known */
    bool learned;  /* all that stands before `at` was looked at for streams' beginnings */
    /* The next reading is of the same files as this one, whatever the node removes in between. Such a reading sets it back. */
    bool reads_twice;
    struct disk
        *disk; /* history.c's: the log's files of one moment; NULL: none are open */
};

/* Zero-initialised but for ctl, filter and finals. What is told in the checkpoints of where streams began is read now.
 * Errors are told. */
enum ctl_exit history_open(struct history *h);
void history_close(struct history *h);
/* What a command returns that has read all that was asked for: CTL_INCOMPLETE if something is missing. */
enum ctl_exit history_end(const struct history *h, enum ctl_exit code);
/* Up to the durable end of now. Where fn ends the reading with the last count of a block, it goes on behind that
 * block; else the block comes once more. */
enum ctl_exit history_read(struct history *h, history_fn *fn, void *arg);
/* The same, of a node whose log is known to reach from LSN first to limit. */
enum ctl_exit history_read_to(struct history *h, uint64_t first, uint64_t limit,
                              history_fn *fn, void *arg);

/* Whether reading can go on at h->at, in a log that reaches from LSN first to limit. Looked at once, as `learned`
 * says: set that to false where the log may have become another one. */
enum history_place {
    HISTORY_HERE,
    HISTORY_RELEASED,  /* what stood behind it is no more: the log begins later */
    HISTORY_ELSEWHERE, /* it is a place of another log */
    HISTORY_UNREAD,    /* the log cannot be read: told */
};
enum history_place history_where(struct history *h, uint64_t first, uint64_t limit);

/* "LSN-CHECK", both in hexadecimal: a place in this node's log, for --from. */
enum { HISTORY_PLACE_SIZE = 36 };
void history_place_format(const struct wal_mark *mark, char out[HISTORY_PLACE_SIZE]);
bool history_place_read(const char *text, struct wal_mark *mark);
/* Write to standard error how to go on from there. */
void history_place_tell(const struct wal_mark *mark);

/* Up to which LSN the files may be read: a running node writes behind it. 0: nothing stands there. */
enum ctl_exit history_limit(struct ctl *ctl, uint64_t *first, uint64_t *limit);
/* The same of a running node whose status is at hand. */
void history_limit_of(const json_t *status, uint64_t *first, uint64_t *limit);

#endif
