/* replica/output/csv_print.h: Prints untrusted text as a CSV cell to standard output. */
#ifndef REPLICA_OUTPUT_CSV_PRINT_H
#define REPLICA_OUTPUT_CSV_PRINT_H
#include <stdbool.h>
#include <stddef.h>

/* Prints the text in double quotes, doubling any embedded quote (RFC 4180). The text is
 * escaped by csv_escape(), or by ctl_print_text() if `terminal` is true. */
void csv_print(const char *text, size_t len, bool terminal);

#endif
