/* replica/ctl/cmd/doctor/counters.c: tallyctl doctor checks that the running node can make new counters. */
#include "replica/ctl/cmd/doctor/doctor.h"

void doctor_counters(struct doctor *d)
{
    json_int_t counters = json_get_number(d->status, "counters"),
               most = json_get_number(json_object_get(d->status, "settings"), "counters");

    if (most == 0)
        return;
    doctor_say(d, "counters",
               counters >= most
                   ? "raise counters in section [log] of tally.conf, and run: "
                     "systemctl reload tally"
                   : NULL,
               "%" JSON_INTEGER_FORMAT " of at most %" JSON_INTEGER_FORMAT "%s", counters,
               most, counters >= most ? ": calls for new names are refused" : "");
}
