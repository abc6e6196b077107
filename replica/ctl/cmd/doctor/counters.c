/* replica/ctl/cmd/doctor/counters.c: The check of tallyctl doctor that the running node
 * is below its limit on the number of counters. */
#include "replica/ctl/cmd/doctor/doctor.h"

void doctor_counters(struct doctor *d)
{
    json_int_t counters = json_get_number(d->status, "counters"),
               max = json_get_number(json_object_get(d->status, "settings"), "counters");

    if (max == 0)
        return;
    doctor_say(d, "counters",
               counters >= max
                   ? "raise counters in section [log] of tally.conf, and run: "
                     "systemctl reload tally"
                   : NULL,
               "%" JSON_INTEGER_FORMAT " of at most %" JSON_INTEGER_FORMAT "%s", counters,
               max, counters >= max ? ": calls for new names are refused" : "");
}
