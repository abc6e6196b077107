#include "server/api/multipart.h"

#include <stdbool.h>
#include <string.h>
#include <strings.h>

/* Advances *text past `prefix` and any spaces after it, if it starts with that. */
static bool skip(const char **text, const char *prefix)
{
    if (strncasecmp(*text, prefix, strlen(prefix)) != 0)
        return false;
    *text += strlen(prefix);
    *text += strspn(*text, " \t");
    return true;
}

/* Finds the parameter "name" in the value of Content-Disposition. It need not be quoted. */
static void read_name(const char *at, struct multipart_field *field)
{
    for (bool quoted = false; *at != '\r' && *at != '\0'; at++) {
        const char *name = at;

        quoted ^= *at == '"';
        if (!quoted && skip(&name, ";") && skip(&name, "name=")) {
            field->name = name + (*name == '"');
            field->name_len = strcspn(field->name, *name == '"' ? "\"\r" : "; \r");
            return;
        }
    }
}

/* Reads a part's headers, starting at the line break before them. Returns the start of the
 * value, or NULL if the headers do not end or the value would need decoding. */
static const char *read_headers(const char *at, struct multipart_field *field)
{
    for (; at != NULL && strncmp(at, "\r\n\r\n", 4) != 0; at = strstr(at, "\r\n")) {
        if (!skip(&at, "\r\n"))
            return NULL;
        if (skip(&at, "Content-Disposition:"))
            read_name(at, field);
        else if (skip(&at, "Content-Transfer-Encoding:") && !skip(&at, "7bit") &&
                 !skip(&at, "8bit") && !skip(&at, "binary"))
            return NULL;
    }
    return at != NULL ? at + 4 : NULL;
}

enum err multipart_next(const char *body, const char **cursor,
                        struct multipart_field *field)
{
    const size_t boundary_len = strcspn(body, "\r");
    const char *at = *cursor + boundary_len;

    /* A form without fields consists of the closing boundary. */
    if (strncmp(at, "--", 2) == 0 ||
        (*cursor == body && boundary_len > 4 && strcmp(at - 2, "--\r\n") == 0))
        return ERR_NOT_FOUND;
    field->name = NULL;
    field->value = read_headers(at, field);
    if (field->value == NULL || field->name == NULL)
        return ERR_MALFORMED;
    for (at = field->value; (at = strstr(at, "\r\n")) != NULL; at += 2) {
        if (strncmp(at + 2, body, boundary_len) == 0) {
            field->value_len = (size_t)(at - field->value);
            *cursor = at + 2;
            return ERR_OK;
        }
    }
    return ERR_MALFORMED;
}
