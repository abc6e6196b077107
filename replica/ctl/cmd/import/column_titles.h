/* replica/ctl/cmd/import/column_titles.h: Recognizes, in several languages, the title of
 * a column of totals and the label of a sum row. No I/O. */
#ifndef REPLICA_CTL_CMD_IMPORT_COLUMN_TITLES_H
#define REPLICA_CTL_CMD_IMPORT_COLUMN_TITLES_H
#include <stdbool.h>

#include "replica/ctl/lib/input/name_and_total_cells.h"

/* Returns true if `cell` is the title of a column of totals: it contains a known word and
 * no digit. */
bool column_titles_is_total(struct slice cell);
/* Returns true if `cell` may label a sum row: "Total", "Grand Total", "Berlin Ergebnis",
 * or an empty cell. Text that is also a valid counter name qualifies only if the whole of
 * it is a known word. */
bool column_titles_is_sum_label(struct slice cell);

#endif
