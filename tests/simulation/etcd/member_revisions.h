/* tests/simulation/etcd/member_revisions.h: Translates between the store's revisions and those
 * of one etcd member. A member that crashes during compaction may restart with a lower
 * revision than the others (etcd-io/etcd#17780), and then numbers all later changes lower
 * too. Earlier changes keep their revisions. So the same revision can denote different
 * points in time on different members. */
#ifndef SIMULATION_ETCD_MEMBER_REVISIONS_H
#define SIMULATION_ETCD_MEMBER_REVISIONS_H
#include <stddef.h>
#include <stdint.h>

enum { REVISIONS_STEPS = 16 };

/* One member's revision offsets. If zero-initialised, it has the store's revisions. */
struct revisions {
    struct {
        uint64_t after;  /* store revision at which the member crashed */
        uint64_t offset; /* how much lower the member's revisions are after the crash */
    } step[REVISIONS_STEPS];
    size_t count;
};

/* Records a crash at store revision `now`, in which the member forgot the last `lost`
 * changes, all of them deletions. At most REVISIONS_STEPS crashes can be recorded. */
void revisions_add_crash(struct revisions *r, uint64_t now, uint64_t lost);
/* Convert a store revision to the member's numbering, and back. If `r` is NULL, the
 * revision is returned unchanged. */
uint64_t revisions_to_member(const struct revisions *r, uint64_t revision);
uint64_t revisions_to_store(const struct revisions *r, uint64_t revision);

#endif
