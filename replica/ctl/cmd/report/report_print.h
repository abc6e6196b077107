/* replica/ctl/cmd/report/report_print.h: Prints the rows of tallyctl report. */
#ifndef REPLICA_CTL_CMD_REPORT_REPORT_PRINT_H
#define REPLICA_CTL_CMD_REPORT_REPORT_PRINT_H
#include "replica/history/report.h"
#include "replica/output/table.h"

/* Prints a finished report, whose rows are either all or none of a limit. */
void report_print(const struct report *report, bool is_limit, enum table_format format);

#endif
