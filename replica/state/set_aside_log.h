/* replica/state/set_aside_log.h: Finds the usage that only a log has which a join or a
 * restore has set aside. */
#ifndef REPLICA_STATE_SET_ASIDE_LOG_H
#define REPLICA_STATE_SET_ASIDE_LOG_H
#include "replica/core/core.h"
#include "replica/dir/gap_list.h"

/* Adds a gap for each name that has events within `bounds` in blocks that the log of the
 * state directory `dir` has and `core` lacks. The gaps have the cause of `bounds`.
 *
 * To be as quick as a recovery, this skips retained segments. Their time, and that of any
 * part that cannot be read, becomes a gap for all names.
 * Errors: ERR_MEMORY */
enum err set_aside_log_find_gaps(const char *dir, const struct core *core,
                                 const struct gap *bounds, struct gap_list *gaps);

#endif
