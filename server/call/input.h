/* server/call/input.h: the bytes that came from Asterisk, taken apart into lines. */
#ifndef SERVER_CALL_INPUT_H
#define SERVER_CALL_INPUT_H
#include "server/call/state.h"

/* What the complete lines of one event add up to. */
struct lines {
    struct agi_response response;
    bool answered; /* response is the first one that came while a command was under way */
    bool hangup;
};

/* All complete lines, before anything is done about them: a HANGUP glued behind a
 * response must stop the command that the response would let go. Returns the bytes
 * used. */
size_t input_take_lines(struct call *call, const char *bytes, size_t len,
                        struct lines *lines);

/* Put the bytes behind those that are pending. False without memory. */
bool input_append(struct call *call, const char *bytes, size_t len);

/* Keep what is not complete; a call that waits for nothing but a line's beginning keeps
 * no buffer. */
bool input_keep_rest(struct call *call, const char *rest, size_t len);

#endif
