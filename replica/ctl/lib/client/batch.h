/* replica/ctl/lib/client/batch.h: Submits a batch of requests to a running node, over the
 * IPC protocol of its call-handling worker processes, so that many writes share one disk
 * sync. A write is durable once its response has arrived. */
#ifndef REPLICA_CTL_LIB_CLIENT_BATCH_H
#define REPLICA_CTL_LIB_CLIENT_BATCH_H
#include "common/request/msg.h"
#include "replica/ctl/lib/ctl.h"

struct ctl_batch_item {
    struct msg_request request;
    struct msg_response response;
    char text[TEXT_MAX_BYTES]; /* storage for response.text */
    bool has_response;
};

/* Submits `count` requests, at most MSG_ITEMS_MAX, and waits for the responses. Returns
 * CTL_OK if the requests were sent; check each response's status, which may be a
 * rejection, or STATUS_UNKNOWN if no response arrived. Retrying with the same id is safe:
 * the request is executed only once.
 * Errors: CTL_UNREACHABLE  nothing was executed; the reason is printed to standard
 *                          error */
enum ctl_exit ctl_batch_submit(struct ctl_batch_item *items, size_t count);

#endif
