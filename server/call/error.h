/* server/call/error.h: why something of a call failed, in words, for ${error}, Asterisk's console and the log. */
#ifndef SERVER_CALL_ERROR_H
#define SERVER_CALL_ERROR_H
#include "server/call/state.h"

enum {
    WHY_MAX = 192,     /* bytes of ${error}, with its NUL */
    WHY_NAME_MAX = 64, /* bytes of a stranger's text in it */
};

/* Arguments for why_set(), which takes a text that is not ended by NUL, with "%.*s". */
#define CITED(text)                                                 \
    (int)((text)->len < WHY_NAME_MAX ? (text)->len : WHY_NAME_MAX), \
        (text)->at != NULL ? (text)->at : ""

/* Keep the reason, and the script that it is about. Without memory there is none. */
void why_set(struct call *call, const char *format, ...)
    __attribute__((format(printf, 2, 3)));

/* The same for an option: "by=0: expected a number". */
void why_refuse(struct call *call, enum verb_option option, const char *text, size_t len,
                const char *expected);

/* True if the on-error steps are about to run for a step that fails now. Then they and the log have to be told why. */
bool why_is_wanted(const struct call *call);

/* A count or get went well, so ${error} is empty. The log still gets the reason of what failed before. */
void why_clear(struct call *call);

/* ${error}; good until the next why_set(). */
const char *why_text(const struct call *call);

/* Have the worker log what failed. */
void why_report(struct call *call, struct call_todo *todo);

#endif
