#include "server/call/last_error_text.h"

#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* Returns the version of the message that goes to the log. */
static char *log_text(const struct call *call)
{
    return call->error + CALL_ERROR_SIZE;
}

/* The message may contain untrusted input, and goes to a console and into a channel
 * variable. So control characters are replaced, and so is `"`, which would end the string
 * in a dialplan expression such as $["${TALLY_ERROR}" = ""]. */
void call_error_set(struct call *call, const char *format, ...)
{
    va_list args;

    if (call->error == NULL)
        call->error = malloc((size_t)2 * CALL_ERROR_SIZE);
    if (call->error == NULL)
        return;
    va_start(args, format);
    vsnprintf(call->error, CALL_ERROR_SIZE, format, args);
    va_end(args);
    for (char *at = call->error; *at != '\0'; at++) {
        if (*at == '"')
            *at = '\'';
        else if ((unsigned char)*at < 0x20 || *at == 0x7f)
            *at = '?';
    }
    call->error_script = call->script != NULL ? call->script->name : "";
    call->error_cleared = call->error_spares_line = false;
    memcpy(log_text(call), call->error, strlen(call->error) + 1);
}

void call_error_set_option(struct call *call, enum verb_option option, const char *text,
                           size_t len, const char *expected)
{
    const struct voter_text given = {.at = text, .len = len};
    char error[VERB_ERROR_SIZE];

    verb_format_error(VERB_IN_CALL, option, &given, expected, error);
    call_error_set(call, "%s", error);
}

void call_error_set_refusal(struct call *call, const struct refusal_wording *wording,
                            const struct msg_response *response)
{
    struct msg_response unpacked = *response;
    struct msg_request without_key = call->out.request;
    char text[REFUSAL_TEXT_SIZE];

    refusal_unpack(call->out.request.verb, &unpacked);
    call_error_set(call, "%s",
                   refusal_format(wording, &call->out.request, &unpacked, text));
    if (call->error == NULL || without_key.of.len == 0 || without_key.compares)
        return;
    /* The request's of= key is often a caller's phone number, which must stay out of the
     * log. The message for a failed `if` comparison has no key, and quotes values that
     * only call_error_set() makes safe, so it is not reformatted. */
    without_key.of.len = 0;
    snprintf(log_text(call), CALL_ERROR_SIZE, "%s",
             refusal_format(wording, &without_key, &unpacked, text));
}

enum status call_error_status(struct call *call)
{
    const bool denied = call->caller_at_fault || call->read_is_suspect;

    call->caller_at_fault = false;
    return denied ? STATUS_DENIED : STATUS_ERROR;
}

bool call_error_is_needed(const struct call *call)
{
    return call->script->on_error.count > 0 && !call->on_error && !call->refused;
}

void call_error_clear(struct call *call)
{
    call->error_cleared = true;
}

const char *call_error_text(const struct call *call)
{
    return call->error != NULL && !call->error_cleared ? call->error : "";
}

bool call_get_outcome(const struct call *call, struct call_outcome *outcome)
{
    if (call->origin == NULL || call->status == 0 ||
        (call->status == STATUS_ERROR && call->error_spares_line))
        return false;
    *outcome = (struct call_outcome){
        .line = call->origin, .extension = call->origin + strlen(call->origin) + 1};
    if (call->status == STATUS_ERROR)
        outcome->error = call->error != NULL ? log_text(call) : "";
    return true;
}

void call_error_report(struct call *call, struct call_todo *todo)
{
    if (!call->error_to_log || call->error == NULL)
        return;
    call->error_to_log = false;
    todo->script = call->error_script;
    todo->why = log_text(call);
}
