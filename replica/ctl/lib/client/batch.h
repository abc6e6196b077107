/* replica/ctl/lib/client/batch.h: asks the state process of a running node as its workers do: many questions at once, so that the node syncs its
 * disk for many writes together. What was answered is durable. */
#ifndef REPLICA_CTL_LIB_CLIENT_BATCH_H
#define REPLICA_CTL_LIB_CLIENT_BATCH_H
#include "common/request/msg.h"
#include "replica/ctl/lib/ctl.h"

struct asked {
    struct msg_request request;
    struct msg_response response;
    char text[TEXT_MAX_BYTES]; /* the answer's text is here */
    bool answered;
};

/* Ask all of them, at most MSG_ITEMS_MAX. Returns CTL_FINE when each has an answer. That may be a refusal, or STATUS_UNKNOWN if none came:
 * asked again with the same id, it is done once.
 * Errors: CTL_UNREACHABLE  nothing was done, and the reason is written to standard error */
enum ctl_exit ctl_ask_many(struct asked *list, size_t count);

#endif
