/* replica/engine/core/call_reports.h: Puts all counts of a call's report (common/request/call_report.h)
 * into one block, so that no crash, backup or partition separates them. No I/O. */
#ifndef REPLICA_ENGINE_CORE_CALL_REPORTS_H
#define REPLICA_ENGINE_CORE_CALL_REPORTS_H
#include "replica/engine/core/core.h"

/* Returns true if the pending block can take all counts of the report within `space` bytes. */
bool core_report_fits(const struct core *core, const struct msg_request *report,
                      size_t space);
/* Submits each count as core_submit() does, and calls respond() for those that need not wait. Either
 * the report must fit, or the pending block must be empty and `space` 0. */
void core_submit_report(struct core *core, const struct msg_request *report,
                        uint64_t completion_id, size_t space, core_respond_fn *respond,
                        void *arg);

#endif
