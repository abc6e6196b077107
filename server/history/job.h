/* server/history/job.h: The history process. One runs for each query of the HTTP API, as a
 * helper (server/process/helper.h) that may read the log and the archive.
 *
 * Its input is the JSON object {"options", "node"}: the request (query.h), and the state
 * process's response to "history" (replica/control/requests/history.c), which has authorized it.
 * Its output is an HTTP status of three digits, and then the response or an error message. */
#ifndef SERVER_HISTORY_JOB_H
#define SERVER_HISTORY_JOB_H
#include <stdbool.h>
#include <stdio.h>

enum { HISTORY_JOB_CODE_LEN = 3 };

/* The `run` of a struct helper. `archive` is the archive's path, or "". */
bool history_job_run(const void *archive, char *input, size_t len, FILE *output);

#endif
