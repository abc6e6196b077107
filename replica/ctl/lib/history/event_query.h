/* replica/ctl/lib/history/event_query.h: Reads the events that a command line selects. */
#ifndef REPLICA_CTL_LIB_HISTORY_EVENT_QUERY_H
#define REPLICA_CTL_LIB_HISTORY_EVENT_QUERY_H
#include "replica/ctl/lib/history/history.h"
#include "replica/history/decoder.h"

struct event_query {
    struct history history;
    struct decoder decoder;
    uint64_t first_ms, last_ms; /* the earliest and the latest time of the blocks read */
};

/* Parses the options and opens the log. `fn` will get the events that --kind, --name and
 * --of select, and must apply q->history.filter itself. Prints any error. Call
 * event_query_close() in any case. */
enum ctl_exit event_query_open(struct event_query *q, struct ctl *ctl, event_fn *fn,
                               void *arg);
/* Reads to the current end of the log. Another call continues from there. */
enum ctl_exit event_query_read(struct event_query *q);
/* Reads the same blocks again. Set q->history.keep_files_open before the first read. */
enum ctl_exit event_query_reread(struct event_query *q);
/* Returns the command's exit code, as history_exit_code() does. */
enum ctl_exit event_query_close(struct event_query *q, enum ctl_exit code);

#endif
