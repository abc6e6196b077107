/* replica/core/quota_export.h: Lists the records that reproduce a node's quotas in another cluster
 * (common/request/carry_msg.h). No I/O. */
#ifndef REPLICA_CORE_QUOTA_EXPORT_H
#define REPLICA_CORE_QUOTA_EXPORT_H
#include "replica/core/core.h"

/* The pointers are valid only during the callback. */
struct exported_quota {
    const char *name, *of;
    /* The sum of one window, as compaction writes it, or the receipt of a payment. No report
     * shows either. */
    struct msg_text record;
    const struct id *receipt_id; /* NULL for a sum */
    uint64_t ends_ms;
    bool has_expired; /* by core_wall() */
};
typedef void exported_quota_fn(void *arg, const struct exported_quota *quota);

/* Expired records are included, so that their number and order do not depend on the clock. */
void core_export_quotas(const struct core *core, exported_quota_fn *fn, void *arg);

#endif
