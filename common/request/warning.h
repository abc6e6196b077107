/* common/request/warning.h: Reports a request that was served, but probably not as its
 * author intended. Use it where a refusal would stop the calls of a working dialplan.
 *
 * No I/O, so the core and the call state machine may use it. Warnings go to the handler
 * of the process; tallyd logs them and lists them in its status. */
#ifndef COMMON_REQUEST_WARNING_H
#define COMMON_REQUEST_WARNING_H
#include <stddef.h>

enum warning_kind {
    WARNING_IGNORED,     /* part of the request had no effect */
    WARNING_AMBIGUOUS,   /* the request has two readings, and Tally chose one */
    WARNING_CONFLICTING, /* requests disagree, as on the maximum of a limit */
    WARNING_KINDS
};

/* Buffer sizes, including NUL. Longer texts are truncated. */
enum { WARNING_NAME_SIZE = 128, WARNING_ADVICE_SIZE = 320 };

struct warning {
    enum warning_kind kind;
    const char *format; /* identifies the check that raised the warning */
    /* Uses of the name (name_kind.h) that would show the request to be correct; or 0. */
    unsigned missing;
    char name[WARNING_NAME_SIZE], advice[WARNING_ADVICE_SIZE];
};

/* Reports a warning about a counter, quota, limit, note or dialplan line. The formatted
 * advice says what happened and what to write instead. It is logged, so it must not
 * identify a caller. Call this for every such request: the handler merges warnings with
 * the same kind, name and format. */
void warning_report(enum warning_kind kind, const char *name, size_t name_len,
                    const char *format, ...) __attribute__((format(printf, 4, 5)));

/* Like warning_report(), for a request that found nothing. The warning is withdrawn once
 * the name has one of the uses `missing` (name_kind.h). */
void warning_report_missing(enum warning_kind kind, unsigned missing, const char *name,
                            size_t name_len, const char *format, ...)
    __attribute__((format(printf, 5, 6)));

/* Sets the handler of this process. With NULL, the default, warnings are discarded. */
void warning_set_handler(void (*handler)(const struct warning *warning));

/* Returns "ignored", "ambiguous" or "conflicting". */
const char *warning_kind_name(enum warning_kind kind);

#endif
