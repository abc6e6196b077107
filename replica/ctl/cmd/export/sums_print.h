/* replica/ctl/cmd/export/sums_print.h: Prints the aggregated counts of tallyctl export
 * --by. */
#ifndef REPLICA_CTL_CMD_EXPORT_SUMS_PRINT_H
#define REPLICA_CTL_CMD_EXPORT_SUMS_PRINT_H
#include "replica/ctl/cmd/export/sums.h"

enum sums_format { SUMS_FORMAT_CSV, SUMS_FORMAT_EXCEL, SUMS_FORMAT_JSON };

/* Sorts the sums and prints them, with a header row unless the format is JSON. */
void sums_print(struct sums *sums, enum sums_format format);

#endif
