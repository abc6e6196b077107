/* replica/ctl/lib/history/bill_charges.h: The charges in tallyctl's bills and stays. */
#ifndef REPLICA_CTL_LIB_HISTORY_BILL_CHARGES_H
#define REPLICA_CTL_LIB_HISTORY_BILL_CHARGES_H
#include "replica/billing/route_sums.h"
#include "replica/ctl/lib/ctl.h"

#define BILL_CHARGES_HELP "add the charges in any format"

/* Reads the prices. Call prices_clear() in any case. Errors: as ctl_request() */
enum ctl_exit bill_charges_read_prices(struct ctl *ctl, struct prices *prices);

enum bill_charges_output { CHARGES_IN_TABLE, CHARGES_IN_SUMMARY };
/* Returns true if that output has charges once a price is set. Without --prices, a table has them only
 * on a terminal or for a spreadsheet, because scripts parse the other formats. */
bool bill_charges_are_wanted(const struct ctl *ctl, enum bill_charges_output output);
/* Reads and returns the prices if the output has charges, and otherwise returns NULL. With --prices,
 * it exits after a failure, which is otherwise only a warning. Call prices_clear() in any case. */
const struct prices *bill_charges_load(struct ctl *ctl, enum bill_charges_output output,
                                       struct prices *prices);

/* Returns a copy of the layout, with the columns of a charge at its end if `is_priced`. */
struct table_layout bill_charges_layout(const struct table_layout *layout,
                                        bool is_priced);

/* Warns of each route of finished sums that lacks a price. */
void bill_charges_warn_of_routes(const struct route_sums *sums);
/* Warns if finished sums have no charge, and says why. */
void bill_charges_warn(const struct route_sums *sums);
/* Returns CTL_INCOMPLETE instead of CTL_OK if --prices was given and a price is missing. */
enum ctl_exit bill_charges_exit(const struct ctl *ctl, enum ctl_exit code,
                                const struct charge *charge);

#endif
