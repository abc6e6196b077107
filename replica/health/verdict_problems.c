/* replica/health/verdict_problems.c: Collects the problems of a verdict. */
#include <stdarg.h>
#include <stdio.h>

#include "replica/health/verdict_checks.h"

void verdict_add(struct verdict *v, enum verdict_word severity, const char *format, ...)
{
    json_t *list = severity == VERDICT_NOT_OK ? v->not_ok : v->attention;
    char text[1536];
    char *newline;
    va_list args;

    va_start(args, format);
    vsnprintf(text, sizeof text, format, args);
    va_end(args);
    newline = text;
    while (*newline != '\n' && *newline != '\0')
        newline++;
    if (*newline == '\n')
        *newline++ = '\0';
    json_array_append_new(list,
                          json_pack("{s:s, s:s, s:s}", "severity", verdict_name(severity),
                                    "what", text, "do", newline));
    if (severity > v->severity)
        v->severity = severity;
}

const char *verdict_name(enum verdict_word word)
{
    static const char *const names[] = {[VERDICT_OK] = "ok",
                                        [VERDICT_ATTENTION] = "attention",
                                        [VERDICT_NOT_OK] = "not ok"};

    return names[word];
}
