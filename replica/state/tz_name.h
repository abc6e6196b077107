/* replica/state/tz_name.h: Checks that a value of TZ names a time zone. The C library
 * silently falls back to UTC if it does not. */
#ifndef REPLICA_STATE_TZ_NAME_H
#define REPLICA_STATE_TZ_NAME_H
#include <stdbool.h>

/* Returns true if `tz` (see tzset(3)) names a readable zoneinfo file, is a POSIX TZ
 * string, or is NULL or empty. */
bool tz_name_is_valid(const char *tz);

#endif
