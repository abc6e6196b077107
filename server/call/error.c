#include "server/call/error.h"

#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

/* The message may contain untrusted input, and goes to a console and into a channel
 * variable. So control characters are replaced, and so is `"`, which would end the string
 * in a dialplan expression such as $["${TALLY_ERROR}" = ""]. */
void why_set(struct call *call, const char *format, ...)
{
    va_list args;

    if (call->why == NULL)
        call->why = malloc(WHY_MAX);
    if (call->why == NULL)
        return;
    va_start(args, format);
    vsnprintf(call->why, WHY_MAX, format, args);
    va_end(args);
    for (char *at = call->why; *at != '\0'; at++) {
        if (*at == '"')
            *at = '\'';
        else if ((unsigned char)*at < 0x20 || *at == 0x7f)
            *at = '?';
    }
    call->blamed = call->script != NULL ? call->script->name : "";
    call->cleared = false;
}

void why_refuse(struct call *call, enum verb_option option, const char *text, size_t len,
                const char *expected)
{
    const struct voter_text given = {.at = text, .len = len};
    char error[VERB_ERROR_SIZE];

    verb_format_error(VERB_IN_CALL, option, &given, expected, error);
    why_set(call, "%s", error);
}

bool why_is_wanted(const struct call *call)
{
    return call->script->on_error.count > 0 && !call->on_error && !call->refused;
}

void why_clear(struct call *call)
{
    call->cleared = true;
}

const char *why_text(const struct call *call)
{
    return call->why != NULL && !call->cleared ? call->why : "";
}

void why_report(struct call *call, struct call_todo *todo)
{
    if (!call->unlogged || call->why == NULL)
        return;
    call->unlogged = false;
    todo->script = call->blamed;
    todo->why = call->why;
}
