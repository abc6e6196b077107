/* replica/ctl/lib/history/route_rows.h: The option --by route of tallyctl bill and tallyctl stays. */
#ifndef REPLICA_CTL_LIB_HISTORY_ROUTE_ROWS_H
#define REPLICA_CTL_LIB_HISTORY_ROUTE_ROWS_H
#include "replica/ctl/lib/ctl.h"
#include "replica/output/table.h"

/* Adds a copy of the row for each of its "routes", with that route's minutes, prepaid and to_bill. A row
 * without that member is all rest. Takes over the row, which may be NULL, as table_add_new() does. */
void route_rows_add(struct table *table, json_t *row);

#endif
