/* tests/simulation/joins/etcd_model.c: Model of etcd and of the warden, its supervisor,
 * for the membership simulation (joins.h). A member works while it can reach a majority
 * of the voters. Only a working member can change the set of voters, following the rules
 * of etcd_warden/plan.h. Learners are not modelled. */
#include "tests/simulation/broken.h"
#include "tests/simulation/joins/joins.h"
#include "tests/simulation/trace.h"

static unsigned set_size(unsigned set)
{
    return (unsigned)__builtin_popcount(set);
}

/* Returns true if the two machines' etcd members can communicate. Each member trusts only
 * the root certificates of the live nodes in its roster. */
static bool can_communicate(const struct machine *a, const struct machine *b)
{
    return joins_can_reach(a, b) && joins_is_node(a) && joins_is_node(b) &&
           (a->live & b->bit) != 0 && (b->live & a->bit) != 0 &&
           a->membership.roster.era == b->membership.roster.era;
}

static bool has_quorum(const struct machine *m)
{
    unsigned reached = 0;

    if (m->data == NULL || (m->data->voters & m->bit) == 0)
        return false;
    for (struct machine *other = m->world->machine; other < joins_end(m->world); other++)
        if (other->data == m->data && can_communicate(m, other))
            reached |= other->bit;
    return 2 * set_size(reached & m->data->voters) > set_size(m->data->voters);
}

/* Changes the voters of the etcd that `by` belongs to. Only the members that `by` can
 * reach learn of the change. */
static void set_voters(const struct machine *by, unsigned voters)
{
    struct joins *w = by->world;

    if (voters == by->data->voters)
        return;
    trace(TRACE_VOTERS, voters, by->data->era);
    by->data->voters = voters;
    for (struct machine *m = w->machine; m < joins_end(w); m++)
        if (m->data == by->data && can_communicate(by, m))
            m->voters = (uint8_t)set_size(voters);
}

static void bootstrap(struct machine *m)
{
    struct joins *w = m->world;

    if (w->etcd_count == JOINS_ETCDS)
        broken("etcd was rebuilt %d times", JOINS_ETCDS);
    m->data = &w->etcd[w->etcd_count++];
    *m->data = (struct joins_etcd){.era = m->bootstrap_era, .version = m->version};
    set_voters(m, m->bit);
    m->bootstrap_era = 0;
}

/* Acts as the warden of a member with quorum: removes obsolete voters, and updates the
 * cluster version, which is the lowest version among the voters and never decreases. */
static void maintain_voters(struct machine *m)
{
    struct joins_etcd *etcd = m->data;
    uint16_t lowest = UINT16_MAX;

    set_voters(m, etcd->voters & ~m->removed);
    if (set_size(etcd->voters & m->wanted) == ROSTER_ETCD_MEMBERS)
        set_voters(m, etcd->voters & ~(m->live & ~m->wanted));
    for (struct machine *other = m->world->machine; other < joins_end(m->world); other++)
        if ((etcd->voters & other->bit) != 0 && other->version < lowest)
            lowest = other->version;
    etcd->version = lowest;
}

/* Acts as the warden of a member without quorum: finds a working member, and takes the
 * next step towards joining its etcd. */
static void try_to_join(struct machine *m)
{
    const struct machine *leader = NULL;
    struct joins_etcd *etcd;

    for (struct machine *other = m->world->machine; other < joins_end(m->world); other++)
        if (other != m && can_communicate(m, other) && has_quorum(other) &&
            other->data->era == m->membership.roster.era)
            leader = other;
    if (leader == NULL)
        return;
    etcd = leader->data;
    if ((etcd->voters & m->bit) != 0) {
        if (m->data == NULL)
            set_voters(leader, etcd->voters & ~m->bit);
    } else if (m->data != NULL) {
        m->data = NULL;
    } else if ((m->wanted & m->bit) != 0 && m->version >= etcd->version) {
        m->data = etcd;
        set_voters(leader, etcd->voters | m->bit);
    }
}

struct node_report joins_etcd_tick(struct machine *m)
{
    struct joins *w = m->world;
    struct node_report report = {.era = m->membership.roster.era, .version = m->version};
    const bool acts = rng_chance(&w->rng, 1, 3);

    if (m->data != NULL && (m->data->era != report.era || !joins_is_node(m))) {
        m->data = NULL;
        m->quorum_since_ms = 0;
    }
    if (m->bootstrap_era != 0 && m->bootstrap_era == report.era && joins_is_node(m))
        bootstrap(m);
    if (acts && has_quorum(m))
        maintain_voters(m);
    else if (acts)
        try_to_join(m);
    if (has_quorum(m)) {
        m->quorum_since_ms = m->quorum_since_ms != 0 ? m->quorum_since_ms : w->now_ms;
        m->voters = (uint8_t)set_size(m->data->voters);
        report.state = m->data->full ? ETCD_FULL : ETCD_WORKS;
        report.min_version = m->data->full ? 0 : m->data->version;
    } else {
        m->quorum_since_ms = 0;
        report.state = m->data != NULL ? ETCD_STARTS : ETCD_WAITS;
    }
    report.voters = m->data != NULL ? m->voters : 0;
    return report;
}

bool joins_etcd_has_stale_voters(const struct joins *w)
{
    for (const struct machine *m = w->machine; m < joins_end(w); m++)
        if (joins_is_node(m) && m->data != NULL &&
            ((m->data->voters & m->bit) == 0 || m->voters != set_size(m->data->voters)))
            return true;
    return false;
}
