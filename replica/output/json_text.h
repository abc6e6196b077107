/* replica/output/json_text.h: Converts stored bytes to a JSON string. */
#ifndef REPLICA_OUTPUT_JSON_TEXT_H
#define REPLICA_OUTPUT_JSON_TEXT_H
#include <jansson.h>

/* Returns a new string, or JSON null if the text is empty, which means unset. Text that is
 * not valid UTF-8, as a caller ID name may be, is decoded as Latin-1. Returns NULL if out
 * of memory. */
json_t *json_of_bytes(const char *text, size_t len);
/* Returns the process's time zone: its name, such as Europe/Berlin, or else its abbreviation. */
json_t *json_of_time_zone(void);

/* Sets a member unless the number is 0 or less. Takes over `object` and returns it, or NULL if out of
 * memory. */
json_t *json_attach_positive(json_t *object, const char *member, json_int_t number);

#endif
