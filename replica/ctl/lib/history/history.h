/* replica/ctl/lib/history/history.h: Runs the reader of the log for a tallyctl command. Every
 * function here prints its own errors. */
#ifndef REPLICA_CTL_LIB_HISTORY_HISTORY_H
#define REPLICA_CTL_LIB_HISTORY_HISTORY_H
#include "replica/ctl/lib/ctl.h"
#include "replica/history/reader/reader.h"

/* Returns the host that the functions below require in a struct history. */
struct history_host history_host_of(struct ctl *ctl);

/* Parses --counter, --node, --tag, --since and --until. Prints a usage error and returns
 * false if a value is invalid. */
bool history_filter_parse(const struct ctl *ctl, struct history_filter *f);

/* Like history_load(). */
enum ctl_exit history_open(struct history *h);
/* Returns the exit code for a command that has finished reading: CTL_INCOMPLETE if `code`
 * is CTL_OK but requested counts were missing, otherwise `code`. */
enum ctl_exit history_exit_code(const struct history *h, enum ctl_exit code);
/* Runs history_scan() up to the current durable end of the log. With h->finals and a
 * running node, it waits a few seconds for the FINAL numbers of the newest counts. */
enum ctl_exit history_read(struct history *h, history_fn *fn, void *arg);
/* Like history_read(), for a log that is known to span the LSNs from `first` to `limit`.
 * Does not wait for the newest counts to get their numbers from etcd. */
enum ctl_exit history_read_to(struct history *h, uint64_t first, uint64_t limit,
                              history_fn *fn, void *arg);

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

#endif
