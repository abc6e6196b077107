/* server/api/multipart.h: Splits a multipart/form-data body into its fields. No I/O.
 * Sources: RFC 7578, and RFC 2046, section 5.1.1. */
#ifndef SERVER_API_MULTIPART_H
#define SERVER_API_MULTIPART_H
#include <stddef.h>

#include "common/base/err.h"

/* Both strings point into the body, and are not terminated. */
struct multipart_field {
    const char *name, *value;
    size_t name_len, value_len;
};

/* Reads the field at *cursor, and advances the cursor, which starts at `body`. The body is
 * NUL-terminated, and its first line is the boundary.
 * Errors: ERR_NOT_FOUND  the closing boundary was reached
 *         ERR_MALFORMED  the body is truncated, or the field is unnamed or encoded */
enum err multipart_next(const char *body, const char **cursor,
                        struct multipart_field *field);

#endif
