/* replica/peers/resync.h: Detects that a node has returned from an outage and still lacks
 * the writes that it missed, so that it refuses reads (core_set_behind()).
 *
 * A node has had an outage if it was connected to no peer, as at startup. Each peer's next
 * HAVE then defines a backlog: the blocks that it lists and this node lacks. Later HAVEs do
 * not extend the backlog, so ordinary replication lag never stops reads. Neither does the
 * return of a peer, as long as this node stayed connected to another. */
#ifndef REPLICA_PEERS_RESYNC_H
#define REPLICA_PEERS_RESYNC_H
#include <stdbool.h>
#include <stdint.h>

struct peer;
struct peers;

/* A backlog that arrives within this time is treated as ordinary lag. Otherwise every
 * restart in a busy cluster would fail some reads. */
enum { RESYNC_GRACE_MS = 2000 };

/* The state for one peer. Zero-initialized, it describes a node that has just started. */
struct resync {
    enum {
        RESYNC_UNKNOWN, /* no HAVE has arrived since the outage */
        RESYNC_PENDING, /* blocks up to some progress.backlog_end are missing */
        RESYNC_DONE,
    } state;
    uint64_t since_ms; /* when the state became RESYNC_PENDING */
    uint64_t refusals; /* node_refusals() at that time */
};

/* Call after a HAVE has been processed, with `first` set for the first of a session. */
void resync_on_have(const struct peers *p, struct peer *peer, bool first,
                    uint64_t now_ms);
/* Call in every turn. Returns the time of the next call, or UINT64_MAX if none is due. */
uint64_t resync_turn(struct peers *p, uint64_t now_ms);

#endif
