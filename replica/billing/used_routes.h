/* replica/billing/used_routes.h: Finds out from the log whether a price's route may be misspelled. */
#ifndef REPLICA_BILLING_USED_ROUTES_H
#define REPLICA_BILLING_USED_ROUTES_H
#include "replica/billing/stays.h"
#include "replica/history/reader/completeness.h"

/* Calls are recent for this long, which covers the current month and the last. */
enum { RECENT_CALLS_DAYS = 62 };
#define RECENT_CALLS_MS (UINT64_C(86400000) * RECENT_CALLS_DAYS)

/* Sets *warning to a new string if no recent call at the price's site has counted on its route, and
 * otherwise to NULL. The warning names routes that such calls have used. A standard route gets none.
 * Errors: ERR_MEMORY, and those of history_open() and history_read() */
enum err used_routes_check(struct history_options options,
                           const struct history_node *node, struct stay_viewer viewer,
                           const struct price *price, json_t **warning);

#endif
