#include "tests/simulation/etcd/member_revisions.h"

#include <assert.h>

void revisions_add_crash(struct revisions *r, uint64_t now, uint64_t lost)
{
    uint64_t offset = r->count > 0 ? r->step[r->count - 1].offset : 0;

    assert(r->count < REVISIONS_STEPS);
    r->step[r->count].after = now;
    r->step[r->count++].offset = offset + lost;
}

uint64_t revisions_to_member(const struct revisions *r, uint64_t revision)
{
    for (size_t i = r != NULL ? r->count : 0; i-- > 0;)
        if (revision >= r->step[i].after)
            return revision - r->step[i].offset;
    return revision;
}

/* Converts an etcd member's revision to the store's. A member that crashed and forgot
 * some changes restarted at a lower revision; that revision maps to the last forgotten
 * change. */
uint64_t revisions_to_store(const struct revisions *r, uint64_t revision)
{
    for (size_t i = r != NULL ? r->count : 0; i-- > 0;)
        if (revision + r->step[i].offset >= r->step[i].after)
            return revision + r->step[i].offset;
    return revision;
}
