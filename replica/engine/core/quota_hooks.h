/* replica/engine/core/quota_hooks.h: The functions of the quotas (quotas/) that the core calls directly. */
#ifndef REPLICA_ENGINE_CORE_QUOTA_HOOKS_H
#define REPLICA_ENGINE_CORE_QUOTA_HOOKS_H
#include "replica/engine/core/core.h"

/* Returns false if a report's count must wait for the next block. Otherwise adds to *ops the most ops
 * that it can write. */
bool quotas_can_join_block(const struct core *core, const struct msg_request *count,
                           size_t *ops);
/* Returns true if the pending block can take that many ops within `space` bytes. */
bool quotas_ops_fit(const struct core *core, size_t ops, size_t space);

#endif
