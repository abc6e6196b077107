/* tests/simulation/joins/etcd_model.c: a model of etcd and of the warden (joins.h). A member works while it reaches most of the voters.
 * Only a member that works can change the voters, by the rules of warden/plan.h. There are no learners. */
#include "tests/simulation/broken.h"
#include "tests/simulation/joins/joins.h"
#include "tests/simulation/trace.h"

static unsigned size_of(unsigned set)
{
    return (unsigned)__builtin_popcount(set);
}

/* A member has the root certificates of the live nodes in its list. */
static bool trust(const struct machine *a, const struct machine *b)
{
    return joins_reach(a, b) && joins_is_node(a) && joins_is_node(b) &&
           (a->live & b->bit) != 0 && (b->live & a->bit) != 0 &&
           a->council.roster.era == b->council.roster.era;
}

static bool has_majority(const struct machine *m)
{
    unsigned reached = 0;

    if (m->data == NULL || (m->data->voters & m->bit) == 0)
        return false;
    for (struct machine *other = m->world->machine; other < joins_end(m->world); other++)
        if (other->data == m->data && trust(m, other))
            reached |= other->bit;
    return 2 * size_of(reached & m->data->voters) > size_of(m->data->voters);
}

/* The members that `by` reaches take part in the change, and so they know of it. */
static void set_voters(const struct machine *by, unsigned voters)
{
    struct joins *w = by->world;

    if (voters == by->data->voters)
        return;
    trace(TRACE_VOTERS, voters, by->data->era);
    by->data->voters = voters;
    for (struct machine *m = w->machine; m < joins_end(w); m++)
        if (m->data == by->data && trust(by, m))
            m->voters = (uint8_t)size_of(voters);
}

static void begin(struct machine *m)
{
    struct joins *w = m->world;

    if (w->etcd_count == JOINS_ETCDS)
        broken("etcd has begun anew %d times", JOINS_ETCDS);
    m->data = &w->etcd[w->etcd_count++];
    *m->data = (struct joins_etcd){.era = m->founds, .version = m->version};
    set_voters(m, m->bit);
    m->founds = 0;
}

/* etcd's version is the least of its members', and never falls. */
static void lead(struct machine *m)
{
    struct joins_etcd *etcd = m->data;
    uint16_t least = UINT16_MAX;

    set_voters(m, etcd->voters & ~m->removed);
    if (size_of(etcd->voters & m->wanted) == ROSTER_ETCD_MEMBERS)
        set_voters(m, etcd->voters & ~(m->live & ~m->wanted));
    for (struct machine *other = m->world->machine; other < joins_end(m->world); other++)
        if ((etcd->voters & other->bit) != 0 && other->version < least)
            least = other->version;
    etcd->version = least;
}

/* For a member that does not work: ask one that does. */
static void follow(struct machine *m)
{
    const struct machine *leader = NULL;
    struct joins_etcd *etcd;

    for (struct machine *other = m->world->machine; other < joins_end(m->world); other++)
        if (other != m && trust(m, other) && has_majority(other) &&
            other->data->era == m->council.roster.era)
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

struct node_report joins_etcd_turn(struct machine *m)
{
    struct joins *w = m->world;
    struct node_report report = {.era = m->council.roster.era, .version = m->version};
    const bool acts = rng_chance(&w->rng, 1, 3);

    if (m->data != NULL && (m->data->era != report.era || !joins_is_node(m))) {
        m->data = NULL;
        m->works_ms = 0;
    }
    if (m->founds != 0 && m->founds == report.era && joins_is_node(m))
        begin(m);
    if (acts && has_majority(m))
        lead(m);
    else if (acts)
        follow(m);
    if (has_majority(m)) {
        m->works_ms = m->works_ms != 0 ? m->works_ms : w->now_ms;
        m->voters = (uint8_t)size_of(m->data->voters);
        report.state = m->data->full ? ETCD_FULL : ETCD_WORKS;
        report.min_version = m->data->full ? 0 : m->data->version;
    } else {
        m->works_ms = 0;
        report.state = m->data != NULL ? ETCD_STARTS : ETCD_WAITS;
    }
    report.voters = m->data != NULL ? m->voters : 0;
    return report;
}

bool joins_etcd_misleads(const struct joins *w)
{
    for (const struct machine *m = w->machine; m < joins_end(w); m++)
        if (joins_is_node(m) && m->data != NULL &&
            ((m->data->voters & m->bit) == 0 || m->voters != size_of(m->data->voters)))
            return true;
    return false;
}
