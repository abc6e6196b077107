/* replica/ctl/cmd/doctor/report.c: Records the result of a check of tallyctl doctor. */
#include <stdarg.h>
#include <stdio.h>

#include "replica/ctl/cmd/doctor/doctor.h"

void doctor_say(struct doctor *d, const char *check, const char *remedy,
                const char *format, ...)
{
    char what[1024];
    va_list args;

    va_start(args, format);
    vsnprintf(what, sizeof what, format, args);
    va_end(args);
    json_array_append_new(d->lines, json_pack("{s:s, s:b, s:s, s:s}", "check", check,
                                              "ok", remedy == NULL, "what", what, "do",
                                              remedy != NULL ? remedy : ""));
    d->ill = d->ill || remedy != NULL;
}
