/* replica/state/tz_name.h: whether a value of TZ names a time zone. If it does not, the C library takes UTC without a word. */
#ifndef REPLICA_STATE_TZ_NAME_H
#define REPLICA_STATE_TZ_NAME_H
#include <stdbool.h>

/* tz: as in tzset(3); NULL or "": none, which is fine. Looks for the zone's file. */
bool zone_name_known(const char *tz);

#endif
