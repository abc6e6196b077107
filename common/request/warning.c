#include "common/request/warning.h"

#include <stdarg.h>
#include <stdio.h>

static void (*current_handler)(const struct warning *warning);

void warning_set_handler(void (*handler)(const struct warning *warning))
{
    current_handler = handler;
}

__attribute__((format(printf, 5, 0))) static void
report(enum warning_kind kind, unsigned missing, const char *name, size_t name_len,
       const char *format, va_list args)
{
    struct warning warning = {.kind = kind, .format = format, .missing = missing};

    if (current_handler == NULL)
        return;
    snprintf(warning.name, sizeof warning.name, "%.*s", (int)name_len, name);
    vsnprintf(warning.advice, sizeof warning.advice, format, args);
    current_handler(&warning);
}

void warning_report(enum warning_kind kind, const char *name, size_t name_len,
                    const char *format, ...)
{
    va_list args;

    va_start(args, format);
    report(kind, 0, name, name_len, format, args);
    va_end(args);
}

void warning_report_missing(enum warning_kind kind, unsigned missing, const char *name,
                            size_t name_len, const char *format, ...)
{
    va_list args;

    va_start(args, format);
    report(kind, missing, name, name_len, format, args);
    va_end(args);
}

const char *warning_kind_name(enum warning_kind kind)
{
    static const char *const names[WARNING_KINDS] = {"ignored", "ambiguous",
                                                     "conflicting"};

    return names[kind];
}
