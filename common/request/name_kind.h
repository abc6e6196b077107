/* common/request/name_kind.h: What a name is used for. Each kind has its own namespace,
 * so a request for the wrong kind succeeds, but finds nothing. No I/O. */
#ifndef COMMON_REQUEST_NAME_KIND_H
#define COMMON_REQUEST_NAME_KIND_H
#include <stddef.h>

#include "common/base/calendar.h"

/* Bit flags, which are part of the control protocol. "Keyed" means with of=KEY. */
enum name_kind {
    NAME_COUNTER = 1,
    NAME_QUOTA = 2,
    NAME_KEYED_QUOTA = 4,
    NAME_LIMIT = 8,
    NAME_KEYED_LIMIT = 16,
    NAME_NOTE = 32,
    NAME_KEYED_NOTE = 64,
    NAME_VOTE = 128,

    NAME_ANY_QUOTA = NAME_QUOTA | NAME_KEYED_QUOTA,
    NAME_ANY_LIMIT = NAME_LIMIT | NAME_KEYED_LIMIT,
    NAME_ANY_NOTE = NAME_NOTE | NAME_KEYED_NOTE,
    NAME_UNKEYED = NAME_COUNTER | NAME_QUOTA | NAME_LIMIT | NAME_NOTE | NAME_VOTE,
    NAME_KEYED = NAME_KEYED_QUOTA | NAME_KEYED_LIMIT | NAME_KEYED_NOTE,
};

/* Raises a warning (warning.h) if the name is in use as the kinds `found`, but as none of
 * the kinds `wanted`, to which `operation` applies. */
void name_kind_warn(const char *name, size_t len, const char *operation, unsigned wanted,
                    unsigned found);

/* The kinds of period of a quota, as bit flags that are part of the control protocol.
 * All durations are one kind, because a countdown gives another one every time. */
enum name_period {
    NAME_PERIOD_NONE = 1,     /* neither for= nor per= */
    NAME_PERIOD_CALENDAR = 2, /* per=: shifted left by an enum calendar_unit */
    NAME_PERIOD_DURATION = NAME_PERIOD_CALENDAR << CALENDAR_UNITS,
    NAME_PERIOD_ANY = 2 * NAME_PERIOD_DURATION - 1,
};

/* Combines kinds and periods into one set, the uses of a name. */
static inline unsigned name_uses(unsigned kinds, unsigned periods)
{
    return kinds | periods * 2 * NAME_VOTE;
}

/* Raises a warning if a quota is counted in the periods `found`, but not in the period
 * `wanted` that `operation` gives. Does nothing if either is 0. */
void name_period_warn(const char *name, size_t len, const char *operation,
                      unsigned wanted, unsigned found);

#endif
