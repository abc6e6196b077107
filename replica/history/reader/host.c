#include "replica/history/reader/host.h"

#include <stdarg.h>
#include <stdio.h>

void history_host_error(const struct history_host *host, const char *format, ...)
{
    char message[1024];
    va_list args;

    va_start(args, format);
    vsnprintf(message, sizeof message, format, args);
    va_end(args);
    if ((host->muted & HISTORY_PROBLEM_ERROR) == 0)
        host->report(host->arg, HISTORY_PROBLEM_ERROR, message);
}
