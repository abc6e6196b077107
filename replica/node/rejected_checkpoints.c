#include "replica/node/rejected_checkpoints.h"

#include <assert.h>

#include "common/base/log.h"

void rejected_checkpoints_add(struct rejected_checkpoints *r, enum err err,
                              const struct id *stream, uint64_t now_ms)
{
    /* A local failure says nothing about the peer's checkpoint. */
    assert(err != ERR_OK && err != ERR_MEMORY && err != ERR_IO);
    r->count += err != ERR_EXISTS;
    r->stream = *stream;
    r->last_ms = now_ms;
    r->stuck = NODE_GOES_ON;
    switch (err) {
    case ERR_EXISTS:
        log_info("a peer's checkpoint holds nothing that is not held here");
        break;
    case ERR_REFUSED:
        log_error("a peer's checkpoint is of another cluster, and was refused");
        break;
    case ERR_VERSION:
        r->stuck = NODE_STUCK_VERSION;
        log_error(
            "a peer's checkpoint is of a newer version: run that version here, too");
        break;
    case ERR_NOT_FOUND:
        r->stuck = NODE_STUCK_LOG;
        log_alarm(
            "a peer's checkpoint lacks blocks that were held here, and the log does not reach "
            "back to them: it was refused, and nothing is lost. A checkpoint made after that "
            "peer has caught up with this node will do");
        break;
    case ERR_CORRUPT:
        r->stuck = NODE_STUCK_FORK;
        log_alarm(
            "a peer's checkpoint contradicts this node's log, because a stream forks: "
            "it was refused, and nothing is lost. This node does not get on by itself: "
            "tallyctl status tells what to do");
        break;
    case ERR_AGAIN:
        r->stuck = NODE_STUCK_DOUBT;
        log_alarm(
            "a peer's checkpoint may take the place of what this node has counted: peers "
            "hold more of a stream of its own than it has written. It was refused, and "
            "nothing is lost. This node does not get on by itself: tallyctl status tells "
            "what to do");
        break;
    default:
        log_alarm("a peer's checkpoint is no state, though it is signed: %s",
                  err_name(err));
        break;
    }
}

void rejected_checkpoints_expire(struct rejected_checkpoints *r, uint64_t now_ms)
{
    if (now_ms - r->last_ms > NODE_STUCK_MS)
        r->stuck = NODE_GOES_ON;
}
