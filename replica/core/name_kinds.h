/* replica/core/name_kinds.h: Detects requests for the wrong kind of name, such as a get
 * of a limit. */
#ifndef REPLICA_CORE_NAME_KINDS_H
#define REPLICA_CORE_NAME_KINDS_H
#include "common/request/name_kind.h"
#include "replica/core/core.h"

/* Returns the set of kinds (enum name_kind) as which this node knows a valid name. It
 * does not scan the state, so it may miss a small vote among large ones. */
unsigned core_name_kinds(const struct core *core, const char *name, uint8_t len);

/* Returns the set of periods (enum name_period) in which the quota `name` is counted. */
unsigned core_name_periods(const struct core *core, const char *name, uint8_t len);

/* Raises a warning if the request reads or removes one kind, and its name is in use only
 * as others, or if it reads a period in which the quota is not counted. Call it before the
 * request is served. */
void core_check_name_kind(const struct core *core, const struct msg_request *request);

#endif
