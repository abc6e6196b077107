/* server/process/helper.h: Runs jobs on untrusted input, each in a new sandboxed process.
 *
 * A sandboxed server cannot fork, so it starts a launcher first. For each job it passes one
 * end of a socket pair to the launcher, which forks a helper for it and never sees the data.
 * Jobs run one at a time, in order. A job ends when the server frees it. The launcher and its
 * helper die with the server. */
#ifndef SERVER_PROCESS_HELPER_H
#define SERVER_PROCESS_HELPER_H
#include <poll.h>
#include <stdbool.h>
#include <stdio.h>
#include <sys/types.h>

#include "common/base/err.h"

/* The caller sets the members up to `readable`. */
struct helper {
    const char *role; /* for the log and the process title */
    /* Runs in the sandbox, and frees `input`. Its output is text without NUL. */
    bool (*run)(const void *arg, char *input, size_t len, FILE *output);
    const void *arg;
    unsigned seconds;    /* wall-clock time for one job */
    size_t memory_bytes; /* what one job may allocate */
    /* The paths that a job may read, up to a NULL. See sandbox_enter_reader(). */
    const char *readable[5];

    pid_t launcher;
    int fd;
    bool lost; /* the launcher is gone, so the server has to be replaced */
};

/* Initialize it with fd = -1 and `max`. */
struct helper_job {
    int fd;
    size_t max;  /* bound on the input, and on the output, in bytes */
    char *bytes; /* first the input, then the output */
    size_t len, capacity, sent;
    bool receiving;
};

/* Forks the launcher. Call it before starting threads or reading secrets.
 * Errors: ERR_IO, logged. */
enum err helper_open(struct helper *helper);
/* Returns a descriptor on which poll() reports an event once the launcher is gone. */
struct pollfd helper_pollfd(const struct helper *helper);
/* Kills the launcher, and with it the running job. */
void helper_close(const struct helper *helper);

/* Appends to the input. Returns false beyond job->max, or if out of memory. */
bool helper_job_append(struct helper_job *job, const char *bytes, size_t len);
/* Queues the job. Returns false after logging an error. */
bool helper_job_start(struct helper_job *job, struct helper *helper);
/* Returns what to wait for before helper_job_continue(). */
struct pollfd helper_job_pollfd(const struct helper_job *job);
/* Transfers a bounded amount of data without blocking. ERR_OK: the output is complete.
 * Errors: ERR_AGAIN  call it again
 *         ERR_IO     the helper has died, or exceeded a limit */
enum err helper_job_continue(struct helper_job *job);
void helper_job_free(struct helper_job *job);

#endif
