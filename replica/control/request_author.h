/* replica/control/request_author.h: Names the author of a client's request. The name comes from
 * the token or from the socket's credentials, never from the request. */
#ifndef REPLICA_CONTROL_REQUEST_AUTHOR_H
#define REPLICA_CONTROL_REQUEST_AUTHOR_H
#include <jansson.h>

#include "replica/control/control.h"

/* Returns the user's name, or "uid-N" if it has none. It is valid until the next call. */
const char *request_unix_name(uid_t uid);

/* Fills *author from the request's client, and its members "token_user" and "operation".
 * A client of [programs] gets none. */
void request_author(const struct control_view *view, const json_t *json,
                    struct author *author);

#endif
