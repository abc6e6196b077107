/* replica/ctl/lib/input/read_file.h: Reads a whole import file into memory. */
#ifndef REPLICA_CTL_LIB_INPUT_READ_FILE_H
#define REPLICA_CTL_LIB_INPUT_READ_FILE_H
#include "common/import/importer.h"
#include "replica/ctl/lib/ctl.h"

/* Sets im->options from the command line, and decodes the file named by the argument `arg`
 * ("-" for standard input). It may have 2 GiB and 50 million lines. Exits after an error.
 * The caller must call importer_free(). */
void read_file_open(const struct ctl *ctl, const char *arg, struct importer *im);
/* Prints a refusal after `prefix`. A question also shows the first rows of the file, and a whole
 * command for each answer. */
void read_file_complain(const struct ctl *ctl, const char *prefix,
                        const struct import_refusal *refusal);

#endif
