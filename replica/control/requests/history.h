/* replica/control/requests/history.h: What other requests share with the request "history". Both
 * functions are for clients that have a token. */
#ifndef REPLICA_CONTROL_REQUESTS_HISTORY_H
#define REPLICA_CONTROL_REQUESTS_HISTORY_H
#include "replica/control/request_handler.h"

/* Returns true if the token may see the history of `name`, or of any name if that is NULL. */
bool control_history_is_allowed(const struct control_view *view, const char *name);
/* Returns what the history process needs to know of the node, whatever the token's rights. */
json_t *control_history_node_json(const struct control_view *view, const json_t *json);

#endif
