/* replica/ctl/lib/history/history.h: Runs the reader of the log for a tallyctl command. Every
 * function here prints its own errors. */
#ifndef REPLICA_CTL_LIB_HISTORY_HISTORY_H
#define REPLICA_CTL_LIB_HISTORY_HISTORY_H
#include "replica/ctl/lib/ctl.h"
#include "replica/history/reader/completeness.h"

struct history_host history_host_of(struct ctl *ctl);
/* Returns the options that read all history without the corrections of calls, and print no problem that is `muted`. */
struct history_options history_whole_log(struct ctl *ctl, unsigned muted);
/* A callback for history_read() that ignores the blocks. */
bool history_skip_block(void *arg, const struct history_block *block);
/* Reads the log as a report does, for history_extent(). If max_segments is not 0, it reads only so many,
 * and checks the start of the others. Call history_close() in any case. */
enum ctl_exit history_scan(struct ctl *ctl, size_t max_segments,
                           struct history **history);
/* Gets the part of the log that is safe to read, which on a stopped node is all of it. */
enum ctl_exit history_get_range(struct ctl *ctl, struct history_range *range);
/* Gets the range and the state of the peers. The caller must json_decref() node->peers. */
enum ctl_exit history_get_node(struct ctl *ctl, struct history_node *node);

/* Buffer size for a log position as text: "LSN-CHECKSUM", both in hexadecimal, as --from
 * accepts it. */
enum { HISTORY_POSITION_SIZE = 36 };
void history_position_format(const struct wal_mark *mark,
                             char out[HISTORY_POSITION_SIZE]);
bool history_position_parse(const char *text, struct wal_mark *mark);
/* Prints to standard error the --from option that resumes at `mark`. */
void history_print_resume_hint(const struct wal_mark *mark);

#endif
