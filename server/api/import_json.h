/* server/api/import_json.h: Writes the outcome of an import as ImportPlan (openapi.json). */
#ifndef SERVER_API_IMPORT_JSON_H
#define SERVER_API_IMPORT_JSON_H
#include <stdio.h>

#include "common/import/importer.h"

/* Writes the plan, or else the refusal. Long arrays are streamed, so they take no memory.
 * Returns false if the output is incomplete. */
bool import_json_write(const struct importer *im, bool planned, FILE *file);

#endif
