/* replica/control/request_handler.h: Describes one type of control request to the state process
 * (replica/control/control.h). Each type's descriptor is at the end of the file that
 * implements it, and replica/control/control.c lists them all. component_verb_requests.h generates the
 * descriptors for components. */
#ifndef REPLICA_CONTROL_REQUEST_HANDLER_HANDLER_H
#define REPLICA_CONTROL_REQUEST_HANDLER_HANDLER_H
#include <jansson.h>

#include "common/request/verb.h"
#include "replica/control/control.h"

/* Handles a request. Returns the response, or NULL if out of memory or if the response is
 * sent later, once a write has completed. */
typedef json_t *control_handler_fn(const struct control_view *view, const json_t *json);

enum { CONTROL_MEMBERS_MAX = 14 };

struct control_request {
    const char *name; /* the value of the request's "do" member */
    /* Handlers for the control socket and for the API clients' socket ([programs]).
     * `group_handler` is NULL if API clients may not make this request. */
    control_handler_fn *handler, *group_handler;
    /* Clients with a token may use `handler`, although there is no `group_handler`. */
    bool for_tokens;
    bool corrects; /* a token needs the right `correct`, whatever the verb */
    /* the verb whose options the request accepts, or NULL */
    const struct verb_spec *verb;
    /* JSON members accepted in addition to "do" and the verb's options. */
    const char *members[CONTROL_MEMBERS_MAX + 1];
};

/* Returns the name that a request refers to, unchecked, or NULL if it has none. */
const char *control_request_name(const struct control_request *row, const json_t *json);
/* Returns the enum name_period that the request gives with for= or per=, or 0. */
unsigned control_request_period(const struct msg_request *request);
/* Returns the response {"error": text}. */
json_t *control_error(const char *text);
/* Returns the response to an invalid request: {"status": "ERROR", "error": text}. */
json_t *control_invalid(const char *text);
/* Returns true if this node was removed or is handing over. It must then refuse changes,
 * because no other node would receive them. */
bool control_node_is_leaving(const struct control_view *view);
/* Returns the status of the node's etcd client. A node that is not running has none. */
struct final_numbers_status control_etcd_status(const struct control_view *view);
/* Returns the error response of a node that is still joining its cluster. */
json_t *control_joining(void);
/* Prepares a read, so that it sees the earlier writes of its connection. Returns NULL if
 * the read may proceed. Otherwise returns the handler's result: an error if the node is still
 * joining its cluster, or JSON null if the read is deferred. */
json_t *control_begin_read(const struct control_view *view);
/* Does the same for a recall, or for a listing of notes if `recall` is NULL. */
json_t *control_begin_note_read(const struct control_view *view,
                                const struct msg_request *recall);
/* Reports that the request scans data or changes the node, so that the state process serves
 * callers before it takes another. Requests without a verb always count as slow. */
void control_mark_slow(const struct control_view *view);
/* Returns the error response for a change that the node refused, or whose outcome is
 * unknown. */
json_t *control_refused(const struct control_view *view, enum status status);
/* Returns true if the `len` bytes contain the text `search`, ignoring ASCII case. */
bool control_contains(const char *bytes, uint8_t len, const char *search);
json_t *control_json_u64(uint64_t v);

#endif
