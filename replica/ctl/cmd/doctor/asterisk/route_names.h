/* replica/ctl/cmd/doctor/asterisk/route_names.h: Finds the names of routes that a step can pass to
 * tally-rules. No I/O. Source: Asterisk funcs/func_logic.c, acf_if(). */
#ifndef REPLICA_CTL_CMD_DOCTOR_ASTERISK_ROUTE_NAMES_H
#define REPLICA_CTL_CMD_DOCTOR_ASTERISK_ROUTE_NAMES_H
#include "replica/ctl/cmd/doctor/asterisk/listing.h"

enum { ROUTE_NAMES_MAX = 16 };

struct route_names {
    struct slice at[ROUTE_NAMES_MAX]; /* borrowed from the listing, and never empty */
    size_t count;
    bool has_computed; /* The step can also pass a name that the listing does not show. */
};

/* Understands a name, an IF() that chooses among names, and a variable to which the previous step
 * assigns either. `previous` is the step that is listed before `step`, or is all zero. The result
 * is all zero unless the step calls tally-rules. */
struct route_names route_names_find(const struct listing *previous,
                                    const struct listing *step);

#endif
