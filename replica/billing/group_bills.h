/* replica/billing/group_bills.h: Adds up the rows of a bill by the group of their labels
 * (common/rules/label_group.h). No I/O. */
#ifndef REPLICA_BILLING_GROUP_BILLS_H
#define REPLICA_BILLING_GROUP_BILLS_H
#include "replica/billing/phone_bills.h"

/* Why a bill by groups is incomplete. It follows the result of phone_bills_unassigned(). */
#define GROUP_BILLS_UNASSIGNED \
    "is in no group, because credit that was booked by hand has paid for calls of several of its users"

/* Returns a row for each group of finished bills, in the order of their first rows, or NULL if out of memory.
 * See BillRow in server/api/openapi.json. */
json_t *group_bills_json(const struct phone_bills *bills, struct stay_viewer viewer);

#endif
