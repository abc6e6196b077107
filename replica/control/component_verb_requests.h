/* replica/control/component_verb_requests.h: The control requests (control.h) derived from components:
 * one for each verb, and one that lists a component's keys. Counters have their own
 * requests. */
#ifndef REPLICA_CONTROL_COMPONENT_VERB_REQUESTS_H
#define REPLICA_CONTROL_COMPONENT_VERB_REQUESTS_H
#include "common/request/msg.h"

struct control_request;

/* Fills in *request for the component request called `name`. Returns false if no
 * component provides it. */
bool control_component_request(const char *name, struct control_request *request);
/* Formats the JSON response to a verb that writes. The caller frees it. Returns NULL if
 * out of memory. */
char *control_component_format_response(const struct msg_request *request,
                                        const struct msg_response *response);

#endif
