/* server/api/import_json.h: Writes the outcome of an import as ImportPlan (openapi.json). */
#ifndef SERVER_API_IMPORT_JSON_H
#define SERVER_API_IMPORT_JSON_H
#include <stdio.h>

#include "common/import/importer.h"

enum { IMPORT_JSON_KEYS_MAX = 500 }; /* the most that a plan lists as "stored_keys" */

/* Writes the plan, or else the refusal. Long arrays are streamed, so they take no memory.
 * `keys` is an object whose members are named after the keys that the importer has looked up.
 * Returns false if the output is incomplete. */
bool import_json_write(const struct importer *im, bool planned, json_t *keys, FILE *file);

#endif
