/* common/rules/quota_names.h: The names under which the outbound rules count. The fraud
 * cap's is in common/request/phone_lock.h. */
#ifndef COMMON_RULES_QUOTA_NAMES_H
#define COMMON_RULES_QUOTA_NAMES_H

#define CALLS_QUOTA   "outbound"
#define MINUTES_QUOTA "minutes"
#define PREPAID_QUOTA "prepaid"

/* tally-minutes limits the concurrent calls on the quota NAME with the limit NAME-calls. */
#define METER_LIMIT_SUFFIX "-calls"

#endif
