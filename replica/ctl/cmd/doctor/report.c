/* replica/ctl/cmd/doctor/report.c: Records the result of a check of tallyctl doctor. */
#include <stdarg.h>
#include <stdio.h>

#include "replica/ctl/cmd/doctor/doctor.h"

__attribute__((format(printf, 5, 0))) static void
add_line(struct doctor *d, const char *check, const char *remedy, bool degraded,
         const char *format, va_list args)
{
    char what[1024];

    vsnprintf(what, sizeof what, format, args);
    json_array_append_new(d->lines,
                          json_pack("{s:s, s:b, s:b, s:s, s:s}", "check", check, "ok",
                                    remedy == NULL, "degraded", degraded, "what", what,
                                    "do", remedy != NULL ? remedy : ""));
    d->ill = d->ill || remedy != NULL;
}

void doctor_say(struct doctor *d, const char *check, const char *remedy,
                const char *format, ...)
{
    va_list args;

    va_start(args, format);
    add_line(d, check, remedy, false, format, args);
    va_end(args);
}

void doctor_warn(struct doctor *d, const char *check, const char *format, ...)
{
    va_list args;

    va_start(args, format);
    add_line(d, check, NULL, true, format, args);
    va_end(args);
}

void doctor_say_problems(struct doctor *d, const char *check, json_t *problems)
{
    const json_t *problem;
    size_t i;

    json_array_foreach(problems, i, problem)
    {
        doctor_say(d, check, json_get_text(problem, "do", ""), "%s",
                   json_get_text(problem, "what", ""));
    }
    json_decref(problems);
}
