/* replica/peers/resync.h: Detects that a node has returned from an outage and still lacks
 * the writes that it missed, so that it refuses reads (core_set_behind()).
 *
 * A node has had an outage if it was connected to no peer, as at startup. Each peer's next
 * HAVE then defines a backlog: the blocks that it lists and this node lacks. Later HAVEs do
 * not extend the backlog, so ordinary replication lag never stops reads.
 *
 * Invariant: a known backlog ends only when its blocks have arrived, from whichever peer.
 * Being in sync with another peer proves nothing, because that peer may be equally stale.
 *
 * Reads are refused while a backlog's source is connected. Losing the source never makes a
 * node serve data that it was not serving before: a node that learned of the backlog as it
 * started keeps refusing. One that was already serving alone, like the survivor of a pair,
 * resumes until the source returns.
 *
 * The outage ends when the node has been in sync with a member, and the other peers have had
 * PEERS_SILENT_MS to connect. A peer that returns later defines no backlog. */
#ifndef REPLICA_PEERS_RESYNC_H
#define REPLICA_PEERS_RESYNC_H
#include <stdbool.h>
#include <stdint.h>

struct peer;
struct peers;

/* Reads wait this long for a backlog (peers_await_backlog()) before they are refused.
 * Otherwise every restart in a busy cluster would fail some reads. */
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
