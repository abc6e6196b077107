/* tests/simulation/cluster/etcd_members.h: which member of the simulated etcd each machine asks, and what happens to members. */
#ifndef SIMULATION_CLUSTER_ETCD_MEMBERS_H
#define SIMULATION_CLUSTER_ETCD_MEMBERS_H
#include <stdbool.h>
#include <stdint.h>

#include "tests/simulation/cluster/cluster.h"
#include "tests/simulation/etcd/revisions.h"
#include "tests/simulation/etcd/store.h"
#include "tests/simulation/rng.h"

enum { ETCD_MEMBERS = 3 };

struct etcd_members {
    struct revisions revisions[ETCD_MEMBERS];
    uint64_t down_until_ms[ETCD_MEMBERS];
    unsigned differs;  /* this one has revisions of its own; ETCD_MEMBERS: none does */
    uint64_t known_ms; /* from then on nodes know that, and ask another member */
    bool differed;     /* one did once */
    unsigned left;     /* this one was removed, and a new one joins; ETCD_MEMBERS: none */
    uint64_t next_ms;  /* when that is, or when the next one may be removed */
    unsigned asked[MEMBERS_MAX]; /* by the machine with this index */
};

/* Each machine asks another member at first, as if each had one of its own. */
void etcd_members_begin(struct etcd_members *e);
/* One dies while it compacts its history, and has a lower revision when it is back. */
void etcd_members_fall(struct etcd_members *e, struct store *store, struct rng *rng,
                       uint64_t now_ms);
/* One is away for a while. */
void etcd_members_stop(struct etcd_members *e, struct rng *rng, uint64_t now_ms);
/* The administrator replaces the one that differs by a new one. */
void etcd_members_replace(struct etcd_members *e);
/* The administrator removes a member while all is well, and adds a new one some time later, which begins without data. To be
 * called now and then: does what is due. */
void etcd_members_renew(struct etcd_members *e, struct store *store, struct rng *rng,
                        bool all_well, uint64_t now_ms);
/* There is a quorum again: until now no node could note which members there are. */
void etcd_members_back(struct etcd_members *e, uint64_t now_ms);
/* All are there, and nodes ask none that differs. */
void etcd_members_calm(struct etcd_members *e, struct store *store);

/* The machine is about to ask, or its last request has failed: then it asks the next member. */
void etcd_members_choose(struct etcd_members *e, unsigned machine, uint64_t now_ms);
void etcd_members_failed(struct etcd_members *e, unsigned machine);
/* True if the member is there that the machine asks. */
bool etcd_members_reached(const struct etcd_members *e, unsigned machine,
                          uint64_t now_ms);
const struct revisions *etcd_members_revisions(const struct etcd_members *e,
                                               unsigned machine);

#endif
