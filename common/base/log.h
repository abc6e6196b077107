/* common/base/log.h: log lines to standard error, one write(2) each. errno stays as it is.
 * If standard error is the journal's, a line begins with "<priority>", as sd-daemon(3) says, and has no time of its own.
 * Elsewhere, as in a file, it begins with the local time and the process's role. */
#ifndef COMMON_BASE_LOG_H
#define COMMON_BASE_LOG_H
#include <stdint.h>

enum log_level {
    LOG_LEVEL_NONE = -1, /* for a program that looks for damage, and tells of it itself */
    LOG_LEVEL_ALARM,
    LOG_LEVEL_ERROR,
    LOG_LEVEL_WARN,
    LOG_LEVEL_INFO,
    LOG_LEVEL_DEBUG
};

/* A longer line, in bytes, is cut and ends in "...". Control bytes become '?', since text from the
 * network gets here. */
enum { LOG_LINE_MAX = 1024 };

/* role: "master", "worker 2", "state": kept by pointer, so it must live on. Lines less
 * urgent than level are dropped. */
void log_init(const char *role, enum log_level level);
/* For a process that was forked: its level stays. */
void log_set_role(const char *role);
/* After log_never_wait(), this is the level of all processes that were forked since. */
void log_set_level(enum log_level level);

/* From now on nobody who reads the log can stop or end this process, nor those that it forks: a terminal after Ctrl-S, a pipe
 * that is full or has lost its reader. A line that cannot be written at once is dropped. Once lines can be written again, one
 * of them says how many are missing. To be called before the process gives up its user. */
void log_never_wait(void);
/* How many lines were dropped since then, by all these processes. */
uint64_t log_dropped(void);

/* "debug", "info", "warn", "error": 0, or -1 where name is none of these. */
int log_level_parse(const char *name, enum log_level *level);
/* The other way; "alarm" too. Static. */
const char *log_level_name(enum log_level level);

void log_write(enum log_level level, const char *format, ...)
    __attribute__((format(printf, 2, 3)));

/* An alarm wants a person to look at it: rot, a fork, a copied machine. */
#define log_alarm(...) log_write(LOG_LEVEL_ALARM, __VA_ARGS__)
#define log_error(...) log_write(LOG_LEVEL_ERROR, __VA_ARGS__)
#define log_warn(...)  log_write(LOG_LEVEL_WARN, __VA_ARGS__)
#define log_info(...)  log_write(LOG_LEVEL_INFO, __VA_ARGS__)
#define log_debug(...) log_write(LOG_LEVEL_DEBUG, __VA_ARGS__)

/* For what strangers can cause: at most one line a second of one kind. Zero-initialised; one
 * per kind. */
struct log_limit {
    uint64_t last_ms;    /* when a line of this kind was last written, CLOCK_MONOTONIC */
    uint64_t suppressed; /* how many were dropped since */
};

/* Whether a line may be written now. If so, *suppressed is how many were dropped before it, for
 * the line to say so. */
int log_limit_pass(struct log_limit *limit, uint64_t now_ms, uint64_t *suppressed);
/* For the end of that line: " (and 3 more since the last such line)", or nothing. Returns text. */
enum { LOG_MORE_SIZE = 64 };
const char *log_more(uint64_t suppressed, char text[LOG_MORE_SIZE]);

#endif
