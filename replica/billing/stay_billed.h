/* replica/billing/stay_billed.h: What a check-out has billed, as its note stores it (replica/FORMAT.md).
 * Late reports, corrections and new prices change a stay's bill, but not this. No I/O.
 *
 * The calls of the stay's last month are stored apart from the earlier ones, so that the bills of two
 * months can each name their part without reading the whole stay. */
#ifndef REPLICA_BILLING_STAY_BILLED_H
#define REPLICA_BILLING_STAY_BILLED_H
#include "replica/billing/stay_bill.h"

/* Writes the note's field for a stay that lists its calls. It is "" for an account, whose balance the
 * note has anyway. */
void stay_billed_format(const struct stay *stay, char text[STAY_BILLED_SIZE]);

/* Compares a check-out with what its calls in a range come to now. The two are equal if the note has
 * no amounts, or if the range divides one of them. */
struct billed_check_out stay_billed_in(const struct stay_note *end,
                                       struct stay_interval range, struct bill_part now);
/* Does the same for a whole stay whose routes have been added up. */
struct billed_check_out stay_billed_of(const struct stay *stay);

/* Sets "billed" and "not_collected" of a stay, where they apply. Takes over `json` and returns it, or
 * NULL if out of memory. */
json_t *stay_billed_attach(json_t *json, const struct stay *stay);

#endif
