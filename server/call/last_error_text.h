/* server/call/last_error_text.h: A call's last error message, which goes to ${error}, Asterisk's
 * console and the log. */
#ifndef SERVER_CALL_LAST_ERROR_TEXT_H
#define SERVER_CALL_LAST_ERROR_TEXT_H
#include "common/request/refusal.h"
#include "server/call/internal.h"

enum {
    CALL_ERROR_SIZE = 192,     /* size of the message in bytes, including its NUL */
    CALL_ERROR_QUOTE_MAX = 64, /* most bytes of untrusted text that a message quotes */
};

/* Expands to the two arguments of "%.*s" for a struct agi_text, truncated to
 * CALL_ERROR_QUOTE_MAX bytes. */
#define CALL_ERROR_QUOTE(text)                                                      \
    (int)((text)->len < CALL_ERROR_QUOTE_MAX ? (text)->len : CALL_ERROR_QUOTE_MAX), \
        (text)->at != NULL ? (text)->at : ""

/* Sets the error message, and records which script was running. Does nothing if out of
 * memory. */
void call_error_set(struct call *call, const char *format, ...)
    __attribute__((format(printf, 2, 3)));

/* Sets the error message for an invalid option value, such as "by=0: expected a
 * number". */
void call_error_set_option(struct call *call, enum verb_option option, const char *text,
                           size_t len, const char *expected);

/* Sets the error message for a response that is neither FINAL nor PROVISIONAL. */
void call_error_set_refusal(struct call *call, const struct refusal_wording *wording,
                            const struct msg_response *response);

/* Returns true if a failure of the current step would start the on-error steps. They and
 * the log then need an error message. */
bool call_error_is_needed(const struct call *call);

/* Empties ${error} after a successful step. An earlier error that is waiting to be logged
 * is still logged. */
void call_error_clear(struct call *call);

/* Returns the value of ${error}, valid until the next call_error_set(). */
const char *call_error_text(const struct call *call);

/* If an error is waiting to be logged, puts it in *todo for the worker to log. */
void call_error_report(struct call *call, struct call_todo *todo);

#define CALL_ERROR_SUSPECT_READ "an argument may be part of the caller's number or name"

/* Returns the status for an invalid call or step, and resets call->caller_at_fault. It is
 * STATUS_DENIED if the caller's own data is the cause: most dialplans let a call through
 * on STATUS_ERROR, so a caller must not be able to provoke that. */
enum status call_error_status(struct call *call);

#endif
