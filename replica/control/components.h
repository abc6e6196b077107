/* replica/control/components.h: the requests of control.h that components bring along: one for each verb, and one that lists a
 * component's keys. Counters have requests of their own. */
#ifndef REPLICA_CONTROL_COMPONENTS_H
#define REPLICA_CONTROL_COMPONENTS_H
#include "common/request/msg.h"

struct control_request;

/* Describe the request with this name in *request. Returns false if no component has such a one. */
bool control_component_request(const char *name, struct control_request *request);
/* The reply to a verb that writes; the caller frees it. NULL without memory. */
char *control_component_reply(uint8_t verb, const struct msg_response *response);

#endif
