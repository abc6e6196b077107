/* tests/simulation/cluster/etcd_members_failures.h: The members of the simulated etcd: which one
 * each machine sends its requests to, and how members fail and are replaced. */
#ifndef SIMULATION_CLUSTER_ETCD_MEMBERS_FAILURES_H
#define SIMULATION_CLUSTER_ETCD_MEMBERS_FAILURES_H
#include <stdbool.h>
#include <stdint.h>

#include "tests/simulation/cluster/cluster.h"
#include "tests/simulation/etcd/member_revisions.h"
#include "tests/simulation/etcd/store.h"
#include "tests/simulation/rng.h"

enum { ETCD_MEMBERS = 3 };

struct etcd_members {
    struct revisions revisions[ETCD_MEMBERS];
    uint64_t down_until_ms[ETCD_MEMBERS];
    /* Index of the member whose revisions lag behind the others'; ETCD_MEMBERS if
     * none. */
    unsigned diverged;
    /* time from which nodes know of the diverged member and avoid it */
    uint64_t detected_ms;
    bool ever_diverged; /* some member's revisions have diverged at least once */
    /* Index of the member that was removed and awaits its replacement; ETCD_MEMBERS if
     * none. */
    unsigned removed;
    /* Time at which the replacement joins, or else the earliest time of the next
     * removal. */
    uint64_t next_ms;
    /* etcd member that each machine uses, by machine index */
    unsigned endpoint[MEMBERS_MAX];
};

/* Initialises *e. Machines are assigned to members round-robin, as if each used a local
 * one. */
void etcd_members_init(struct etcd_members *e);
/* Crashes a random member during a compaction, so that it restarts with a lower revision
 * than the others. At most one member is diverged at a time. */
void etcd_members_diverge(struct etcd_members *e, struct store *store, struct rng *rng,
                          uint64_t now_ms);
/* Stops a random member for up to 30 s. */
void etcd_members_stop(struct etcd_members *e, struct rng *rng, uint64_t now_ms);
/* Replaces the member whose revisions have diverged, if any, with a fresh one. */
void etcd_members_replace_diverged(struct etcd_members *e);
/* Simulates routine member replacement: the operator removes a member while the cluster
 * is healthy, and later adds a new, empty one. Call periodically; takes the step that is
 * due. */
void etcd_members_rotate(struct etcd_members *e, struct store *store, struct rng *rng,
                         bool healthy, uint64_t now_ms);
/* Call when quorum returns. Postpones the next removal, because no node could record the
 * member list during the outage. */
void etcd_members_on_quorum(struct etcd_members *e, uint64_t now_ms);
/* Ends all member faults: every member is up, and nodes avoid a diverged one. */
void etcd_members_calm(struct etcd_members *e, struct store *store);

/* Call etcd_members_choose() before a request: it skips a member known to have diverged.
 * Call etcd_members_failed() after a failed request: it moves to the next member. */
void etcd_members_choose(struct etcd_members *e, unsigned machine, uint64_t now_ms);
void etcd_members_failed(struct etcd_members *e, unsigned machine);
/* Returns true if the etcd member that this machine uses is up. */
bool etcd_members_is_reachable(const struct etcd_members *e, unsigned machine,
                               uint64_t now_ms);
const struct revisions *etcd_members_revisions(const struct etcd_members *e,
                                               unsigned machine);

#endif
