/* server/call/line_reader.h: Buffers the input from Asterisk and splits it into lines. */
#ifndef SERVER_CALL_LINE_READER_H
#define SERVER_CALL_LINE_READER_H
#include "server/call/internal.h"

/* Summary of the complete lines received in one read. */
struct line_reader_lines {
    struct agi_response response;
    bool has_response; /* `response` is the reply to the outstanding command */
    bool hangup;
};

/* Parses every complete line before the call acts on any: a HANGUP that directly follows
 * a response must prevent the next command from being sent. Returns the number of bytes
 * consumed. */
size_t line_reader_parse_lines(struct call *call, const char *bytes, size_t len,
                               struct line_reader_lines *lines);

/* Appends the bytes to call->pending. Returns false if out of memory. */
bool line_reader_append(struct call *call, const char *bytes, size_t len);

/* Keeps the unconsumed input in call->pending, or frees that buffer if there is none.
 * Returns false if out of memory. */
bool line_reader_keep_rest(struct call *call, const char *rest, size_t len);

#endif
