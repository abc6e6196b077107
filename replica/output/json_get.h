/* replica/output/json_get.h: members of a JSON object, such as a node's reply, and what to take if
 * one is missing or of another type. json may be NULL: then all are missing. */
#ifndef REPLICA_OUTPUT_JSON_GET_H
#define REPLICA_OUTPUT_JSON_GET_H
#include <jansson.h>
#include <stdbool.h>
#include <stdint.h>

/* An integer, or 0. */
json_int_t json_get_number(const json_t *json, const char *name);
/* The same, for what is never negative: sizes, numbers of things, times. */
uint64_t json_get_unsigned(const json_t *json, const char *name);
/* True if the member is true. */
bool json_get_true(const json_t *json, const char *name);
/* A text, which lives as long as json does, or `otherwise`. */
const char *json_get_text(const json_t *json, const char *name, const char *otherwise);
/* For a table of a list of objects: the length of the member's longest text, or of its name. */
int json_get_width(const json_t *list, const char *member);

#endif
