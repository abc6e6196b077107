/* replica/ctl/cmd/doctor/asterisk/bill_routes.h: Checks that the routes' names survive being stored with
 * each call's count (common/request/call_details.h). */
#ifndef REPLICA_CTL_CMD_DOCTOR_ASTERISK_BILL_ROUTES_H
#define REPLICA_CTL_CMD_DOCTOR_ASTERISK_BILL_ROUTES_H
#include "common/request/call_details.h"
#include "replica/ctl/cmd/doctor/asterisk/route_table.h"
#include "replica/ctl/cmd/doctor/doctor.h"

/* Warns about names that are stored alike or as empty. If the rules store dialed numbers, it also
 * warns if a name can shorten them. It sets d->billed_routes and d->has_hidden_routes. */
void bill_routes_check(struct doctor *d, const struct route_table *table,
                       bool stores_numbers);
/* Writes the name under which bills and prices have the pattern's route. It may be empty. */
void bill_routes_stored_name(const struct route_table *table,
                             const struct route_pattern *pattern,
                             char stored[CALL_ROUTE_MAX_BYTES + 1]);

#endif
