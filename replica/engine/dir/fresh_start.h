/* replica/engine/dir/fresh_start.h: Notices that a node has lost its state directory. Such a node
 * looks like a new installation, except that its backup directory has another key's backups. The
 * working directory must be the state directory. */
#ifndef REPLICA_ENGINE_DIR_FRESH_START_H
#define REPLICA_ENGINE_DIR_FRESH_START_H
#include <limits.h>
#include <stdbool.h>
#include <stdint.h>

#include "common/base/err.h"

/* Exists from a node's first start until it is known that no state was lost. */
#define FRESH_START_FILE      "fresh-start"
/* The id under which tallyctl gaps lists and dismisses the loss. */
#define FRESH_START_GAP_ID    "lost-state"
#define FRESH_START_DISMISSAL "tallyctl gaps --dismiss " FRESH_START_GAP_ID

struct fresh_start {
    uint64_t started_ms;   /* the Unix time of the first start; 0 if there is no file */
    char backup[PATH_MAX]; /* the former node's latest backup; "" if none was found */
};

/* Returns true if state may have been lost. Logs nothing. */
bool fresh_start_read(struct fresh_start *start);
/* Records the first start. Errors: as state_dir_put() */
enum err fresh_start_begin(void);
/* Searches the directory that the nightly backup uses by default, unless the file is gone. */
void fresh_start_check_default(const char *state_dir);
/* Searches `dir`, the directory that the backups really use. If no search has found a former
 * node's backup, this ends the checks. Returns true if one has. */
bool fresh_start_check(const char *dir);
/* Ends the checks and any warning. Errors: ERR_IO (logged) */
enum err fresh_start_end(void);

#endif
