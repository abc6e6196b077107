/* replica/ctl/cmd/export/sums_print.h: Prints the aggregated counts of tallyctl export
 * --by. */
#ifndef REPLICA_CTL_CMD_EXPORT_SUMS_PRINT_H
#define REPLICA_CTL_CMD_EXPORT_SUMS_PRINT_H
#include "replica/ctl/cmd/export/sums.h"

enum export_format { EXPORT_CSV, EXPORT_EXCEL, EXPORT_JSON };

/* Sorts the sums and prints them, with a header row unless the format is JSON. */
void export_sums(struct sums *sums, enum export_format format);

#endif
