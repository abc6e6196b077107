/* replica/control/key_listing.h: Lists a component's keys as JSON, one page at a time. */
#ifndef REPLICA_CONTROL_KEY_LISTING_H
#define REPLICA_CONTROL_KEY_LISTING_H
#include "replica/control/request_handler.h"

/* Returns the page that the request `json` selects, or an error response. Leaves out the
 * names that the client's token may not read. Returns NULL if out of memory. */
json_t *control_list_keys(const struct control_view *view,
                          const struct component *component, const json_t *json);
/* Returns the note that a recall finds, as a listing shows it, or JSON null if there is none.
 * Returns NULL if out of memory. */
json_t *control_find_note(const struct core *core, const struct msg_request *recall);

#endif
