/* replica/control/phones/call_options.h: Checks the options of a correction of a call, and spells
 * its phones as the node stores them. server/api/openapi.json describes the options. No I/O. */
#ifndef REPLICA_CONTROL_PHONES_CALL_OPTIONS_H
#define REPLICA_CONTROL_PHONES_CALL_OPTIONS_H
#include "replica/control/request_handler.h"

/* Each adds members to `change` (replica/billing/call_change.h). If it returns false, the handler
 * returns *response. */
typedef bool call_options_fn(const struct control_view *view, const json_t *json,
                             json_t *change, json_t **response);
call_options_fn call_options_of_add, call_options_of_change, call_options_of_undo;

#endif
