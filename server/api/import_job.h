/* server/api/import_job.h: The job that plans an import in a helper process. Its input is a
 * line of JSON with the options, the request's body, a line break, and the JSON of
 * import_options.removed_labels. Its output is the response. */
#ifndef SERVER_API_IMPORT_JOB_H
#define SERVER_API_IMPORT_JOB_H
#include <jansson.h>
#include <stdbool.h>
#include <stdio.h>

enum { IMPORT_JOB_ERROR_SIZE = 160 };

/* Checks the options of a request's query. Returns false with a message in `error`. */
bool import_job_check(json_t *query, char error[IMPORT_JOB_ERROR_SIZE]);
/* Returns the first line of the input, without its line break, or NULL. The caller frees it. */
char *import_job_header(const char *name, unsigned country, json_t *query);
/* The `run` function of struct helper. */
bool import_job_run(const void *unused, char *input, size_t len, FILE *output);

#endif
