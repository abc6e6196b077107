/* replica/control/remarks.h: Collects what a successful response tells an HTTP client besides
 * its result: the members "warnings", "found" and "id". Such a client cannot see the node's log.
 *
 * Remarks are a JSON object, which is NULL until there is one. They go to one request at a
 * time, because the core raises warnings without knowing the client (warning.h). */
#ifndef REPLICA_CONTROL_REMARKS_H
#define REPLICA_CONTROL_REMARKS_H
#include <jansson.h>
#include <stdbool.h>

#include "common/request/warning.h"

/* Collects remarks in *remarks from now on. Warnings about other names are ignored. */
void remarks_begin(json_t **remarks, const char *name, size_t name_len);
void remarks_end(void);
/* Ignores remarks_add_warning() until the next remarks_begin(). */
void remarks_ignore_warnings(void);
/* Returns the remarks collected so far, for a response that is sent later. */
json_t *remarks_take(void);
/* Frees *remarks, and ends the collection if it goes there. */
void remarks_free(json_t **remarks);

/* These do nothing unless remarks are being collected. */
void remarks_add_warning(const struct warning *warning);
/* Adds a warning that only the client needs to see. */
void remarks_warn(enum warning_kind kind, const char *message);
void remarks_set_found(bool found);
void remarks_set_id(const char *id);

/* Returns a copy of an encoded response with the remarks, which the caller frees. Returns
 * NULL if there is nothing to add, or no memory. */
char *remarks_append(const char *response, size_t len, json_t *remarks);

#endif
