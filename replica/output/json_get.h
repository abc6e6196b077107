/* replica/output/json_get.h: Accessors for the members of a JSON object, such as a node's
 * response. Each returns a default if the member is missing or has the wrong type, or if
 * `json` is NULL. */
#ifndef REPLICA_OUTPUT_JSON_GET_H
#define REPLICA_OUTPUT_JSON_GET_H
#include <jansson.h>
#include <stdbool.h>
#include <stdint.h>

/* Returns an integer member, or 0 by default. */
json_int_t json_get_number(const json_t *json, const char *name);
/* Returns an integer member that is never negative (a size, count or time), or 0 by
 * default. */
uint64_t json_get_unsigned(const json_t *json, const char *name);
/* Returns true only if the member exists and is JSON true. */
bool json_get_true(const json_t *json, const char *name);
/* Returns a string member, which is valid as long as `json` is, or `fallback`. */
const char *json_get_text(const json_t *json, const char *name, const char *fallback);

#endif
