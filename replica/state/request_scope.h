/* replica/state/request_scope.h: Identifies the data that a request reads or writes, so that
 * pipelined requests wait for each other only where their order matters. */
#ifndef REPLICA_STATE_REQUEST_SCOPE_H
#define REPLICA_STATE_REQUEST_SCOPE_H
#include "common/request/msg.h"

struct request_scope {
    /* SCOPE_TOTALS is everything but notes: all counters, quotas and votes. */
    enum { SCOPE_TOTALS, SCOPE_NOTE, SCOPE_ALL_NOTES } kind;
    unsigned hash; /* of a note's name and key. A collision merely delays a request. */
};

/* Returns the scope of a write or a recall, or that of a listing of notes if `request` is
 * NULL. */
struct request_scope request_scope_of(const struct msg_request *request);
bool request_scopes_overlap(struct request_scope a, struct request_scope b);

#endif
