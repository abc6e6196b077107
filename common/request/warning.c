#include "common/request/warning.h"

#include <stdarg.h>
#include <stdio.h>

static void (*current_handler)(const struct warning *warning);

void warning_set_handler(void (*handler)(const struct warning *warning))
{
    current_handler = handler;
}

void warning_report(enum warning_kind kind, const char *name, size_t name_len,
                    const char *format, ...)
{
    struct warning warning = {.kind = kind, .format = format};
    va_list args;

    if (current_handler == NULL)
        return;
    snprintf(warning.name, sizeof warning.name, "%.*s", (int)name_len, name);
    va_start(args, format);
    vsnprintf(warning.advice, sizeof warning.advice, format, args);
    va_end(args);
    current_handler(&warning);
}

const char *warning_kind_name(enum warning_kind kind)
{
    static const char *const names[WARNING_KINDS] = {"ignored", "ambiguous",
                                                     "conflicting"};

    return names[kind];
}
