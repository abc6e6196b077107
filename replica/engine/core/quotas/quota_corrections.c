#include "replica/engine/core/quota_corrections.h"

#include "common/request/correction.h"
#include "replica/engine/core/counter_revision.h"
#include "replica/engine/core/internal.h"
#include "replica/engine/core/peer_rules.h"
#include "replica/engine/core/quotas/quota_reports.h"
#include "replica/engine/core/request_key.h"

void core_quota_choose_id(const struct core *core, struct msg_request *correction)
{
    struct msg_request further = *correction;
    struct request_key storage;
    const struct msg_request *resolved;
    const struct quota_record *first;

    if (id_is_zero(&correction->other_id) || id_is_correction(&correction->id))
        return;
    further.id = correction_id_for_amount(&correction->id, correction->amount);
    resolved = request_key_resolve(core, &limits_component, correction, &storage);
    first = quota_receipt_find(core, resolved, quota_named_period(resolved)).original;
    if (first != NULL ? first->value.amount != correction->amount
                      : core_quota_remembers(core, &further))
        correction->id = further.id;
}

struct id core_quota_correction_id(const struct core *core,
                                   const struct msg_request *correction)
{
    struct request_key storage;
    const struct msg_request *resolved =
        request_key_resolve(core, &limits_component, correction, &storage);
    struct quota_target target = quota_target_of(core, resolved);

    (void)quota_target_record(&target, resolved);
    return quota_key_id(&target.key);
}

bool core_quota_remembers(const struct core *core, const struct msg_request *write)
{
    struct request_key storage;
    const struct msg_request *resolved =
        request_key_resolve(core, &limits_component, write, &storage);
    struct quota_target target = quota_target_of(core, resolved);

    /* After a long downtime, a correction's record outlasts its receipt. */
    return quota_target_record(&target, resolved) != NULL ||
           quota_receipt_find(core, resolved, quota_named_period(resolved)).original !=
               NULL;
}

bool core_quota_charge_is_due(const struct core *core, const struct msg_request *charge)
{
    struct request_key storage;

    return quota_report_next_due(
               core, request_key_resolve(core, &limits_component, charge, &storage),
               NULL) != NULL;
}

uint64_t core_quota_receipts_ms(const struct core *core)
{
    return core_receipts_ms(core);
}

struct id core_quota_revision(const struct core *core, const struct msg_request *get)
{
    struct request_key storage;
    const struct quota_target target = quota_target_of(
        core, request_key_resolve(core, &limits_component, get, &storage));

    return core_revision_of(core, target.quota != NULL ? target.quota->revision : 0);
}
