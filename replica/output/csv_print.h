/* replica/output/csv_print.h: a text as a cell of CSV on standard output. */
#ifndef REPLICA_OUTPUT_CSV_PRINT_H
#define REPLICA_OUTPUT_CSV_PRINT_H
#include <stdbool.h>
#include <stddef.h>

/* In quotes, and each quote twice, as RFC 4180 has it. The text is as csv_write() has it; on a terminal it is as ctl_print_text() shows it. */
void csv_print(const char *text, size_t len, bool terminal);

#endif
