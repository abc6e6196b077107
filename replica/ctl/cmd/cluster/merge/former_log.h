/* replica/ctl/cmd/cluster/merge/former_log.h: Reads the state and the history of a former log
 * (replica/engine/cluster/join.h). The working directory must be the node's state directory. Every
 * function prints its own errors. */
#ifndef REPLICA_CTL_CMD_CLUSTER_MERGE_FORMER_LOG_H
#define REPLICA_CTL_CMD_CLUSTER_MERGE_FORMER_LOG_H
#include "replica/ctl/cmd/cluster/merge/join_marker.h"
#include "replica/ctl/lib/ctl.h"
#include "replica/engine/cluster/join.h"
#include "replica/engine/dir/gap_list.h"
#include "replica/history/event.h"

enum { FORMER_LOG_ID_SIZE = 12 + 1 };

struct former_log {
    const char *dir;
    int dir_fd, state_fd;        /* that directory, and the running node's */
    struct ctl ctl;              /* serves requests from the files in `dir` */
    char cluster[ID_HEX + 1];    /* the id of the cluster that wrote the log */
    char id[FORMER_LOG_ID_SIZE]; /* Only an exact copy of the log has the same. */
    struct join_marker marker;
    const char *archive; /* the running node's archive directory, or "" */
    bool is_current;     /* It is still the running node's own log. */
    bool has_errors;     /* private: the current read has reported one */
};

/* Loads the state and the marker, and locks the directory against other commands. `status` is that
 * of the running node, and must outlive the log. Call former_log_close() in any case. */
bool former_log_open(struct former_log *log, const struct ctl *ctl, const json_t *status,
                     const char *dir);
/* Opens the running node's own log, which a join would make a former one. It has no marker yet, and
 * log->ctl sends requests to that node, or serves them from its files while it is catching up. */
bool former_log_open_current(struct former_log *log, const struct ctl *ctl,
                             const json_t *status);
void former_log_close(struct former_log *log);

/* Copies --prefix and --keep from the command line. It keeps what the command does not change. */
void former_log_take_renaming(const struct ctl_cmdline *cmdline,
                              struct merge_options *options);
/* Sets log->marker.options for a merge that has not begun. If the node has an archive, that is read
 * back to keep-time or the start of last month, whichever is earlier. A stored date is kept. */
bool former_log_choose_options(struct former_log *log, const json_t *status);
/* Writes log->marker, durably. */
bool former_log_save_marker(const struct former_log *log);

bool former_log_has_marker(const struct former_log *log, const char *name);
/* Creates or deletes an empty file in the directory, durably. */
bool former_log_set_marker(const struct former_log *log, const char *name, bool exists);

/* Delivers all events, always in the same order. The archive is read only as far as the
 * marker says, so that neither the clock nor its cleanup changes them. During `fn`, the working
 * directory is log->dir. Returns false after an error, or if `fn` has. */
bool former_log_read(struct former_log *log, event_fn *fn, void *arg);
/* Prints how a merge can continue after former_log_survey() has failed. */
void former_log_advise_on_damage(const struct former_log *log);

/* When each name has events, as gap_list_extend() collects that. */
struct former_history {
    struct gap_list billed;     /* the events that a merge carries */
    struct gap_list billed_new; /* those of them that lie beyond the positions */
    struct gap_list other;
    struct gap_list lost; /* the gaps that it has learned or fetched */
    uint64_t billed_events;
    bool has_new_notes;        /* beyond the positions, and other than terms */
    uint64_t first_ms;         /* the date of the oldest block, or UINT64_MAX */
    uint64_t missing_until_ms; /* The log is complete from this time on. */
};

/* `positions` are as in added_positions.h, or NULL. After an error, this returns false and takes
 * all time so far for incomplete. Call former_history_clear() in any case. */
bool former_log_survey(struct former_log *log, const json_t *positions,
                       struct former_history *history);
void former_history_clear(struct former_history *history);

#endif
