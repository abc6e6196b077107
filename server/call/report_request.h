/* server/call/report_request.h: The request that reports a call which has ended, with all of its
 * meters (common/request/call_report.h). No I/O.
 *
 *     @report,:call,id=c1,answered=1798800000000,length=61500,:meter,minutes,of=201,per=month,
 *         unit=60,details=0301234/[national]1798799995.7,soft-max=500,:call,now=1798800061502
 *
 * The arguments after ":call" describe the call. Times are by Asterisk's clock:
 *     id=TEXT        the idempotency key, which the call's leases also have
 *     answered=MS    the time of the answer, since the epoch
 *     length=MS      the time from the answer to the hangup
 *     now=MS         the time of this attempt; without it, the node's clock is used
 *     handler=pop    remove the channel's last hangup handler once the report is stored
 * Each ":meter" is followed by a quota (meter_quota.h) and by:
 *     unit=SECONDS   1 or 60
 *     details=TEXT   call-details without the seconds (common/request/call_details.h)
 *
 * It sets TALLY_STATUS. DENIED means that a meter is invalid or refused, and that a retry would
 * not help; the other meters are stored. The status is never ERROR, which is therefore the
 * response of a node that does not know this request.
 *
 * After a downgrade, the include file of 0.12.0 sends a waiting report's arguments to `count`.
 * That is the same request. */
#ifndef SERVER_CALL_REPORT_REQUEST_H
#define SERVER_CALL_REPORT_REQUEST_H
#include "server/call/internal_request.h"

extern const struct internal_request_type report_request, report_as_count_request;

#endif
