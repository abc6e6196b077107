/* replica/engine/core/quota_export.h: Lists the records that reproduce a node's quotas in another cluster
 * (common/request/carry_msg.h). No I/O. */
#ifndef REPLICA_ENGINE_CORE_QUOTA_EXPORT_H
#define REPLICA_ENGINE_CORE_QUOTA_EXPORT_H
#include "replica/engine/core/core.h"

/* The pointers are valid only during the callback. */
struct exported_quota {
    const char *name, *of;
    enum {
        EXPORTED_SUM,            /* of one window, without its reports */
        EXPORTED_REPORT,         /* of a call, which Asterisk may still repeat */
        EXPORTED_RECEIPT,        /* of a payment */
        EXPORTED_REPORT_RECEIPT, /* from an earlier merge; it does not depend on a key */
    } kind;
    struct msg_text record;
    struct id id; /* not of a sum */
    uint64_t ends_ms;
    bool has_expired; /* by core_wall() */
};
typedef void exported_quota_fn(void *arg, const struct exported_quota *quota);

/* Expired records are included, so that their number and order do not depend on the clock. */
void core_export_quotas(const struct core *core, exported_quota_fn *fn, void *arg);

/* A receipt's id begins with so many bytes of a digest of its request's id and key. */
enum { RECEIPT_DIGEST_BYTES = 10, RECEIPT_CANDIDATES = 3 };

/* Returns one of the digests that the receipt of a logged correction may have. `candidate` is below
 * RECEIPT_CANDIDATES, and `of` is the canonical spelling of the key. */
struct id core_receipt_digest(const struct id *logged_id, uint64_t period,
                              size_t candidate, struct msg_text of);

#endif
