/* replica/ctl/lib/input/read_file.h: a file that somebody wants to import. */
#ifndef REPLICA_CTL_LIB_INPUT_READ_FILE_H
#define REPLICA_CTL_LIB_INPUT_READ_FILE_H
#include "replica/ctl/lib/ctl.h"

/* Read it into *text, which is for free(), also after an error. word: as it stands on the command line; - is standard input. UTF-16, as
 * spreadsheets save it, becomes UTF-8. Returns false if it cannot be read, or has more than 64 MiB, and writes so. */
bool whole_file_read(const struct ctl *ctl, const char *word, char **text, size_t *len);

#endif
