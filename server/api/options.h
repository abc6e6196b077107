/* server/api/options.h: Decodes the options of an HTTP request into a JSON object for the
 * state process. Every encoding is read as text, and the option's name then determines the
 * JSON type. No I/O.
 *
 * The functions that add to `call` return NULL, or a static message for status 400. */
#ifndef SERVER_API_OPTIONS_H
#define SERVER_API_OPTIONS_H
#include <jansson.h>
#include <stddef.h>

/* Percent-decodes a part of a path into a JSON string. Returns NULL if it is malformed. */
json_t *api_options_decode(const char *text, size_t len);
/* Returns JSON true or false, which need no release, or NULL if the text is neither. */
json_t *api_options_parse_flag(const char *text);
/* Adds one option, and takes over `value`. NULL stands for undecodable text. */
const char *api_options_add(json_t *call, const char *name, json_t *value);
/* Adds the members of a JSON object. */
const char *api_options_add_object(json_t *call, json_t *object);
/* Adds the fields of a query or a URL-encoded form. */
const char *api_options_add_form(json_t *call, const char *form);
/* Adds a JSON object, a URL-encoded form or a multipart form. A NUL follows the body. */
const char *api_options_add_body(json_t *call, const char *body, size_t len);

#endif
