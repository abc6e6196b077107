/* replica/engine/dir/gap_files.h: The files that record where a node's history is incomplete. The
 * working directory must be a state directory or, for reading, a backup. */
#ifndef REPLICA_ENGINE_DIR_GAP_FILES_H
#define REPLICA_ENGINE_DIR_GAP_FILES_H
#include <limits.h>
#include <sys/types.h>

#include "common/ipc/ipc.h"
#include "replica/engine/dir/gap_rules.h"

#define GAPS_FILE                     "gaps"
/* A backup has the file in log/. */
#define GAPS_FILE_IN_BACKUP           "log/" GAPS_FILE
/* The gaps that peers have passed on. They describe the log, and move with it. */
#define GAPS_LEARNED_FILE             "log/gaps-learned"
/* The lines, of any source, that the operator has dismissed. */
#define GAPS_DISMISSED_FILE           "gaps-dismissed"
#define GAPS_DISMISSED_FILE_IN_BACKUP "log/" GAPS_DISMISSED_FILE
/* Marks a directory that a join has set aside, once its usage is in GAPS_FILE. */
#define GAPS_RECORDED_MARKER          "gaps-recorded"

/* Adds the gaps in the file at `path`. A missing file has none. Logs nothing.
 * Errors: ERR_MALFORMED, ERR_MEMORY  as for gap_list_parse()
 *         ERR_IO, ERR_TOO_LONG       the file cannot be read */
enum err gap_file_load(const char *path, struct gap_list *list);
/* Replaces the file atomically. The arguments and errors are those of state_dir_replace(),
 * and ERR_MEMORY. */
enum err gap_file_save(int dir, const char *name, const struct gap_list *list,
                       uid_t owner, gid_t group);
/* Replaces the file atomically and durably. Errors: as state_dir_put(), and ERR_MEMORY */
enum err gap_file_put(const char *path, const struct gap_list *list);

/* Adds to GAPS_DISMISSED_FILE, which forgets its oldest lines when full. The lines of abandoned calls
 * also leave the lists of gaps. Errors: as above */
enum err gap_files_dismiss(const struct gap_list *gaps);
/* A dismissal that cannot be read has no effect. */
void gap_files_load_dismissed(struct gap_list *list);
void gap_files_remove_dismissed(struct gap_list *list);
/* Turns a list of the fetched gaps into all that the node passes on to others.
 * Errors: as gap_file_load() */
enum err gap_files_add_shared(struct gap_list *list);
/* Turns the node's gaps from restores into gaps of a join, when that sets the log aside. The cluster's
 * log has not lost that time, so its older members must not store them. Errors: as gap_file_put() */
enum err gap_files_set_restores_aside(void);
/* Returns true if that has made `gap` from a restore's gap in the list, so both are one loss. */
bool gap_is_set_aside_from(const struct gap *gap, const struct gap_list *list);

/* Empty files whose modification time is their value. They are not synced, so a power
 * failure may set them back by some seconds. */
#define GAP_STAMP_ALIVE    IPC_FOLDER "/alive" /* when the node was last running */
/* When the node was last able to count. It is 0 while the node can count. */
#define GAP_STAMP_ABLE     IPC_FOLDER "/able"
/* The time up to which the node has the counts of all its peers, if it has peers. */
#define GAP_STAMP_SYNCED   IPC_FOLDER "/synced"
/* When GAP_STAMP_ABLE and the stamps of single peers were last updated. */
#define GAP_STAMP_UPDATED  IPC_FOLDER "/updated"
/* Exists while a running node waits for the gaps of a peer, or cannot store them. */
#define GAP_STAMP_ARRIVING IPC_FOLDER "/gaps-arriving"
/* When the last outage began. It exists while the node awaits Asterisk's backlog of that outage. */
#define GAP_STAMP_BACKLOG  IPC_FOLDER "/backlog"

/* Returns a Unix time in milliseconds, or 0 if the file is missing. */
uint64_t gap_stamp_read(const char *path);
/* A failure is ignored, and leaves the earlier time. */
void gap_stamp_write(const char *path, uint64_t ms);

/* Returns true if an older release has run since GAP_STAMP_UPDATED. It does not maintain the
 * stamps that this one dates, so they say nothing about the time since. */
bool gap_stamps_are_stale(bool running);

/* Reads the outage that the stamps show into *outage. A stopped node's is OUTAGE_STOPPED, unless
 * it is unknown when the node last ran. Returns the gap, usually empty, that ended with the stop
 * or with a downgrade. Neither is in GAPS_FILE yet. */
struct gap gap_stamps_read_outage(bool running, struct outage *outage);

/* Iterates over the directories with a log that was set aside from `state_dir`: old, old2 and
 * so on inside it, and the same names as a suffix beside it. It finds those that the operator
 * moved for a restore if `for_restore`, and otherwise those of joins. Start with *next at 0.
 * Returns false when there are no more. */
bool gap_next_old_dir(const char *state_dir, bool for_restore, unsigned *next,
                      char dir[PATH_MAX]);

#endif
