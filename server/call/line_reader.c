#include "server/call/line_reader.h"

#include <stdlib.h>
#include <string.h>

/* initial size of the buffer for incomplete input, in bytes */
enum { PENDING_MIN = 1024 };

size_t line_reader_parse_lines(struct call *call, const char *bytes, size_t len,
                               struct line_reader_lines *lines)
{
    const char *at = bytes, *end = bytes + len, *newline;

    while (at < end && (newline = memchr(at, '\n', (size_t)(end - at))) != NULL) {
        struct agi_response response;
        switch (agi_parse_line(&call->parser, at, (size_t)(newline - at), &response)) {
        case AGI_RESPONSE:
            if (call->state == CALL_STATE_COMMAND && !lines->has_response) {
                lines->has_response = true;
                lines->response = response;
            }
            if (call->unanswered > 0)
                call->unanswered--;
            break;
        case AGI_HANGUP:
            lines->hangup = true;
            break;
        case AGI_STRAY:
            call->env_injected = true;
            break;
        case AGI_PART:
        case AGI_JUNK:
            break;
        }
        at = newline + 1;
    }
    return (size_t)(at - bytes);
}

bool line_reader_append(struct call *call, const char *bytes, size_t len)
{
    size_t size = call->pending_size > 0 ? call->pending_size : PENDING_MIN;
    char *grown;

    while (size - call->pending_len < len)
        size *= 2;
    if (size > call->pending_size) {
        grown = realloc(call->pending, size);
        if (grown == NULL)
            return false;
        call->pending = grown;
        call->pending_size = size;
    }
    memcpy(call->pending + call->pending_len, bytes, len);
    call->pending_len += len;
    return true;
}

bool line_reader_keep_rest(struct call *call, const char *rest, size_t len)
{
    if (len == 0) {
        free(call->pending);
        call->pending = NULL;
        call->pending_len = call->pending_size = 0;
        return true;
    }
    if (call->pending_len == 0)
        return line_reader_append(call, rest, len);
    memmove(call->pending, rest, len);
    call->pending_len = len;
    return true;
}
