#include "replica/engine/core/call_reports.h"

#include "common/request/call_report.h"
#include "replica/engine/core/parts.h"
#include "replica/engine/core/quota_hooks.h"
#include "replica/engine/core/request_key.h"

static_assert((int)CALL_REPORT_COUNTS_MAX <= (int)FINAL_IDS_MAX,
              "an empty block takes any report");

bool core_report_fits(const struct core *core, const struct msg_request *report,
                      size_t space)
{
    const size_t counts = call_report_counts(report);
    size_t ops = 0, counters = 0;

    for (; report != NULL; report = report->next_count) {
        struct request_key key;

        if (!msg_names_quota(report))
            counters++;
        else if (!quotas_can_join_block(
                     core, request_key_resolve(core, &limits_component, report, &key),
                     &ops))
            return false;
    }
    return quotas_ops_fit(core, ops + counters, space) &&
           (counters == 0 ||
            (core->gathered_shared + counters <= FINAL_IDS_MAX &&
             core->unwritten + core->fresh.count + counts <= CORE_UNWRITTEN_MAX));
}

void core_submit_report(struct core *core, const struct msg_request *report,
                        uint64_t completion_id, size_t space, core_respond_fn *respond,
                        void *arg)
{
    while (report != NULL) {
        struct msg_request count = *report;
        struct msg_response response;
        enum core_verdict verdict;

        report = report->next_count;
        count.next_count = NULL;
        count.joins_block = true;
        /* Unlike core_submit(), this never queues the count behind held requests. */
        verdict = core_dispatch(core, &count, completion_id, space, &response);
        assert(verdict == CORE_RESPONDED || verdict == CORE_WAITS);
        if (verdict == CORE_RESPONDED)
            respond(arg, completion_id, &response);
    }
}
