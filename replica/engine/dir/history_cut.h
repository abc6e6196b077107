/* replica/engine/dir/history_cut.h: Records the latest deletion of history that was younger than
 * keep-time, in a file in the state directory, which must be the working directory. The
 * warning about it thus survives a restart, and an operator ends it by deleting the file. */
#ifndef REPLICA_ENGINE_DIR_HISTORY_CUT_H
#define REPLICA_ENGINE_DIR_HISTORY_CUT_H
#include "replica/engine/log/retention.h"

#define HISTORY_CUT_FILE "history-cut"

/* Errors: as state_dir_put() */
enum err history_cut_write(const struct retention_cut *cut);
/* Returns false if keep-time is unlimited, or 36500d, which an upgrade writes to mean that. */
bool history_has_age_limit(const struct retention_limits *keep);
/* Returns true if keep-size has made history shorter than keep-time, until the deleted segment
 * would have expired anyway, or keep-size is raised. */
bool history_is_cut_short(const struct retention_limits *keep, uint64_t now_ms);

#endif
