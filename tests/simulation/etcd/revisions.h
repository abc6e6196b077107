/* tests/simulation/etcd/revisions.h: how one member of etcd numbers the changes. A member that died while it compacted its history
 * may have a lower revision than the others afterwards (etcd-io/etcd#17780): it gives every later change a lower one, too. What
 * was changed before keeps its revision. So a revision of one member may be another moment for the next one. */
#ifndef SIMULATION_ETCD_REVISIONS_H
#define SIMULATION_ETCD_REVISIONS_H
#include <stddef.h>
#include <stdint.h>

enum { REVISIONS_STEPS = 16 };

/* Zero-initialised: as the store has them. */
struct revisions {
    struct {
        uint64_t after; /* changes after this revision of the store */
        uint64_t lower; /* have one that is lower by so many */
    } step[REVISIONS_STEPS];
    size_t count;
};

/* The store is at `now`, and its last `lost` changes were deletions, which the member has forgotten. It has room for
 * REVISIONS_STEPS of these. */
void revisions_fall(struct revisions *r, uint64_t now, uint64_t lost);
/* How the member calls this revision of the store; and back. NULL: the member has those of the store. */
uint64_t revisions_of_member(const struct revisions *r, uint64_t revision);
uint64_t revisions_of_store(const struct revisions *r, uint64_t revision);

#endif
