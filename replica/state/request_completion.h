/* replica/state/request_completion.h: Routes the node's response to whichever module submitted
 * the request. The node treats a completion id as opaque and returns it with the
 * response. */
#ifndef REPLICA_STATE_REQUEST_COMPLETION_H
#define REPLICA_STATE_REQUEST_COMPLETION_H
#include <stdint.h>

#include "common/request/author.h"
#include "common/request/msg.h"

/* Embed this as the first member of the struct that represents a waiting request. */
struct completion {
    void (*complete)(struct completion *completion, const struct msg_response *response);
    uint8_t verb; /* the request's verb, which the response does not repeat */
    const struct author *author; /* NULL if there is none */
    bool changes_locks;          /* see locks_may_change() */
};

/* Returns the completion id to pass to node_count(). *completion must stay valid until
 * its callback has run, which happens exactly once, or once for each count of a report. */
uint64_t completion_to_id(struct completion *completion);
struct completion *completion_from_id(uint64_t id);
/* Use this as core_config.author_of. */
const struct author *completion_author(uint64_t id);
/* Runs the callback of the completion with this id. Use it as node_config.reply; `arg` is
 * ignored. */
void completion_deliver(void *arg, uint64_t id, const struct msg_response *response);

#endif
