/* replica/state/set_aside_log.h: Finds the usage that only a log has which a join or a
 * restore has set aside. */
#ifndef REPLICA_STATE_SET_ASIDE_LOG_H
#define REPLICA_STATE_SET_ASIDE_LOG_H
#include "replica/core/core.h"
#include "replica/dir/gap_list.h"

/* Adds a gap for each name that has events within `bounds` in blocks that the log of the
 * state directory `dir` has and `core` lacks. The gaps have the cause of `bounds`.
 *
 * To be as quick as a recovery, this skips retained segments. Their time becomes a gap for
 * all names. After a join, so does that of any part that cannot be read. After a restore,
 * the directory is only further evidence, and may well be damaged or another node's.
 * Errors: ERR_MEMORY */
enum err set_aside_log_find_gaps(const char *dir, const struct core *core,
                                 const struct gap *bounds, struct gap_list *gaps);

#endif
