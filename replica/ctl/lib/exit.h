/* replica/ctl/lib/exit.h: Ends tallyctl at the first failure, so that a command need not pass it up.
 *
 * An exit flushes standard output, and runs no other cleanup. So return the exit code instead
 * while there is something to undo, a terminal to reset, or a table or progress line to end.
 * Code that doctor, backup, restore, join or top run after their first step must return it too. */
#ifndef REPLICA_CTL_LIB_EXIT_H
#define REPLICA_CTL_LIB_EXIT_H

enum ctl_exit {
    CTL_OK = 0,
    CTL_FAILED = 1,
    CTL_USAGE = 2,
    CTL_UNREACHABLE = 3,
    CTL_INCOMPLETE = 4, /* part of the requested history is no longer in the log */
};

/* Before a call that cannot return, the compiler may discard the caller's pointers, and
 * LeakSanitizer would report their memory. */
#ifdef TALLY_SANITIZE
#define CTL_NORETURN
#else
#define CTL_NORETURN _Noreturn
#endif

/* Exits unless the code is CTL_OK. The cause must have been printed, so ctl_must(CTL_FAILED)
 * follows a function that reports its own errors. */
void ctl_must(enum ctl_exit code);
/* Prints the message, as ctl_usage_error() does if the code is CTL_USAGE, and exits. */
CTL_NORETURN void ctl_die(enum ctl_exit code, const char *format, ...)
    __attribute__((format(printf, 2, 3)));

/* Appends a word, or words that belong on one line, to the running command's synopsis. */
void ctl_usage_append(const char *words);
/* Prints a usage error and that synopsis. Returns CTL_USAGE. */
enum ctl_exit ctl_usage_error(const char *format, ...)
    __attribute__((format(printf, 1, 2)));

#endif
