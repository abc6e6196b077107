/* replica/ctl/cmd/import/column_titles.h: the words by which people and spreadsheets call a column of totals, and the sum below it. Pure. */
#ifndef REPLICA_CTL_CMD_IMPORT_COLUMN_TITLES_H
#define REPLICA_CTL_CMD_IMPORT_COLUMN_TITLES_H
#include <stdbool.h>

#include "replica/ctl/lib/input/cells.h"

/* True if this is the title of a column of totals: one of its words is known, and it has no digit. */
bool totals_is_title(struct piece cell);
/* True if this may be the name of a sum: "Total", "Grand Total", "Berlin Ergebnis", or nothing. A text that can be a counter's
 * name has to be such a word as a whole. */
bool totals_is_sum_name(struct piece cell);

#endif
