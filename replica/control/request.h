/* replica/control/request.h: a kind of request to the state process (replica/control/control.h). Each is in a file of its own, which ends
 * with its row; replica/control/control.c lists them. Those of components are made by components.h. */
#ifndef REPLICA_CONTROL_REQUEST_H
#define REPLICA_CONTROL_REQUEST_H
#include <jansson.h>

#include "common/request/verb.h"
#include "replica/control/control.h"

/* Returns the reply, NULL without memory. */
typedef json_t *control_answer_fn(const struct control_view *view, const json_t *request);

enum { CONTROL_MEMBERS_MAX = 5 };

struct control_request {
    const char *name;                      /* in "do" */
    control_answer_fn *answer, *for_group; /* NULL: the group of [programs] may not */
    const struct verb_row *verb;           /* whose options it takes; NULL: of none */
    const char
        *members[CONTROL_MEMBERS_MAX + 1]; /* what it takes beside "do" and these */
};

/* {"error": text} */
json_t *control_error(const char *text);
/* The same for a change that the node did not take. */
json_t *control_refused(const struct control_view *view, enum status status);
json_t *control_json_u64(uint64_t v);

#endif
