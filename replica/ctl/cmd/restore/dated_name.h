/* replica/ctl/cmd/restore/dated_name.h: Recognizes the dates in counters' names, such as
 * tickets-20261224, which a dialplan writes as tickets-%Y%m%d. No I/O. */
#ifndef REPLICA_CTL_CMD_RESTORE_DATED_NAME_H
#define REPLICA_CTL_CMD_RESTORE_DATED_NAME_H
#include <stdbool.h>
#include <time.h>

#include "common/text/name.h"

enum { DATED_NAME_SIZE = NAME_MAX_BYTES + 1, DATED_PATTERN_SIZE = 256 };

/* Returns true if the name, of at most NAME_MAX_BYTES, matches the shell pattern with any
 * digits for its time codes. `current` is then the name with the digits of the time `now`. */
bool dated_name_match(const char *pattern, const char *name, const struct tm *now,
                      char current[DATED_NAME_SIZE]);

enum dated_name_age { DATED_NONE, DATED_PAST, DATED_CURRENT, DATED_FUTURE };
/* Compares the date in a name, if it has one in a common format, with `now`. Unless the
 * result is DATED_NONE, `pattern` is the name with time codes in place of that date. */
enum dated_name_age dated_name_age(const char *name, const struct tm *now,
                                   char pattern[DATED_NAME_SIZE]);

#endif
