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

#endif
