/* replica/engine/core/quotas/quota_carry.h: Stores the records that a merge carries from a former log,
 * and the cursor that admits each of them once (common/request/carry_msg.h). No I/O. */
#ifndef REPLICA_ENGINE_CORE_QUOTAS_QUOTA_CARRY_H
#define REPLICA_ENGINE_CORE_QUOTAS_QUOTA_CARRY_H
#include "common/request/carry_msg.h"
#include "replica/engine/core/quotas/quota_record.h"

enum quota_carry_state {
    QUOTA_CARRY_DUE,
    QUOTA_CARRY_DONE,    /* It has been applied, perhaps in the pending block. */
    QUOTA_CARRY_LATER,   /* It must wait until the pending block is written. */
    QUOTA_CARRY_INVALID, /* It is malformed, or an earlier item is missing. */
};
enum quota_carry_state quota_carry_check(const struct core *core,
                                         const struct msg_request *request);

/* Returns true if the request's record changes a total, and therefore needs key space. */
bool quota_carry_has_sum(const struct core *core, const struct msg_request *request);

enum { QUOTA_CARRY_OPS_MAX = 4 };
/* Adds the ops of a request that is due to the pending block. */
void quota_carry_write(struct core *core, const struct msg_request *request,
                       uint64_t rank);

#endif
