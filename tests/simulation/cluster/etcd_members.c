#include "tests/simulation/cluster/etcd_members.h"

#include "replica/core/final/internal.h"
#include "tests/simulation/trace.h"

/* Time that the operator waits between two member replacements. Nodes read the member
 * list every FINAL_HEARTBEAT_MS and record it in etcd. If most members are new at the
 * next read, nodes conclude that this is a different etcd and distrust it. */
enum { REPLACE_INTERVAL_MS = 2 * FINAL_HEARTBEAT_MS };

void etcd_members_begin(struct etcd_members *e)
{
    *e = (struct etcd_members){.differs = ETCD_MEMBERS, .left = ETCD_MEMBERS};
    for (unsigned i = 0; i < MEMBERS_MAX; i++)
        e->asked[i] = i % ETCD_MEMBERS;
}

void etcd_members_fall(struct etcd_members *e, struct store *store, struct rng *rng,
                       uint64_t now_ms)
{
    unsigned member = (unsigned)rng_below(rng, ETCD_MEMBERS);
    uint64_t lost = rng_wide(rng, 1, 1000), back_ms = now_ms + rng_wide(rng, 100, 30000);

    if ((e->differs != ETCD_MEMBERS && e->differs != member) || member == e->left ||
        e->revisions[member].count == REVISIONS_STEPS)
        return;
    store_lose(store, lost);
    revisions_fall(&e->revisions[member], store_revision(store), lost);
    e->differs = member;
    e->differed = true;
    e->down_until_ms[member] = back_ms;
    /* In three cases out of four, nodes soon probe all members and detect the
     * divergence. */
    e->known_ms =
        rng_chance(rng, 1, 4) ? UINT64_MAX : back_ms + rng_wide(rng, 100, 20000);
    trace(TRACE_ETCD_FELL, member, lost);
}

void etcd_members_stop(struct etcd_members *e, struct rng *rng, uint64_t now_ms)
{
    const unsigned member = (unsigned)rng_below(rng, ETCD_MEMBERS);
    const uint64_t back_ms = now_ms + rng_wide(rng, 100, 30000);

    if (member == e->left)
        return;
    e->down_until_ms[member] = back_ms;
    trace(TRACE_ETCD_STOPPED, member, back_ms - now_ms);
}

void etcd_members_replace(struct etcd_members *e)
{
    if (e->differs == ETCD_MEMBERS)
        return;
    trace(TRACE_ETCD_REPLACED, e->differs, 0);
    e->revisions[e->differs] = (struct revisions){.count = 0};
    e->differs = ETCD_MEMBERS;
}

static void remove_member(struct etcd_members *e, struct store *store, struct rng *rng,
                          uint64_t now_ms)
{
    e->left = (unsigned)rng_below(rng, ETCD_MEMBERS);
    e->next_ms = now_ms + rng_wide(rng, 100, 60000);
    e->down_until_ms[e->left] = UINT64_MAX;
    store_remove_member(store, rng_below(rng, ETCD_MEMBERS));
    trace(TRACE_ETCD_LEFT, e->left, 0);
}

/* Adds the replacement member, which copies its data and revisions from the leader. The
 * simulated leader never has diverged revisions: if two real members have diverged, the
 * operator has to rebuild all members instead. */
static void add_member(struct etcd_members *e, struct store *store, uint64_t ready_ms,
                       uint64_t now_ms)
{
    trace(TRACE_ETCD_JOINS, e->left, ready_ms - now_ms);
    store_add_member(store);
    e->revisions[e->left] = (struct revisions){.count = 0};
    if (e->differs == e->left)
        e->differs = ETCD_MEMBERS;
    e->down_until_ms[e->left] = ready_ms;
    e->next_ms = ready_ms + REPLACE_INTERVAL_MS;
    e->left = ETCD_MEMBERS;
}

void etcd_members_renew(struct etcd_members *e, struct store *store, struct rng *rng,
                        bool healthy, uint64_t now_ms)
{
    if (now_ms < e->next_ms)
        return;
    if (e->left != ETCD_MEMBERS)
        add_member(e, store, now_ms + rng_wide(rng, 100, 20000), now_ms);
    else if (healthy && store_members(store) == ETCD_MEMBERS && rng_chance(rng, 1, 3))
        remove_member(e, store, rng, now_ms);
}

void etcd_members_back(struct etcd_members *e, uint64_t now_ms)
{
    if (e->left == ETCD_MEMBERS && e->next_ms < now_ms + REPLACE_INTERVAL_MS)
        e->next_ms = now_ms + REPLACE_INTERVAL_MS;
}

void etcd_members_calm(struct etcd_members *e, struct store *store)
{
    if (e->left != ETCD_MEMBERS)
        add_member(e, store, 0, 0);
    for (unsigned i = 0; i < ETCD_MEMBERS; i++)
        e->down_until_ms[i] = 0;
    e->known_ms = 0;
}

static void use_next_member(struct etcd_members *e, unsigned machine)
{
    e->asked[machine] = (e->asked[machine] + 1) % ETCD_MEMBERS;
}

void etcd_members_choose(struct etcd_members *e, unsigned machine, uint64_t now_ms)
{
    if (e->asked[machine] == e->differs && now_ms >= e->known_ms)
        use_next_member(e, machine);
}

void etcd_members_failed(struct etcd_members *e, unsigned machine)
{
    use_next_member(e, machine);
}

bool etcd_members_reached(const struct etcd_members *e, unsigned machine, uint64_t now_ms)
{
    return now_ms >= e->down_until_ms[e->asked[machine]];
}

const struct revisions *etcd_members_revisions(const struct etcd_members *e,
                                               unsigned machine)
{
    return &e->revisions[e->asked[machine]];
}
