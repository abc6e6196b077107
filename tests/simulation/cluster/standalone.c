#include "tests/simulation/cluster/standalone.h"

#include "replica/core/peers.h"
#include "tests/simulation/cluster/etcd_faults.h"
#include "tests/simulation/models/deadlines.h"
#include "tests/simulation/trace.h"

enum {
    GROWS_MS = 20 * 1000,  /* until every tally.conf names the others */
    STAYS_MS = 120 * 1000, /* a node is the last one for so long, at most */
    /* After this time a node that is left has its numbers from etcd again. */
    SETTLES_MS = 5000,
};

static void list(struct member *m, bool others)
{
    trace_actor(m->name);
    trace(others ? TRACE_NAMES_ALL : TRACE_NAMES_NONE, m->node, 0);
    for (unsigned i = 0; i < m->cluster->plan.nodes; i++)
        m->listed[i] = others;
}

void alone_begin(struct cluster *c)
{
    uint64_t grows_ms = rng_below(&c->alone, c->options->length_ms / 2 + 1);

    if (!c->plan.has[CLUSTER_alone])
        return;
    for (unsigned i = 0; i < c->plan.nodes; i++) {
        list(c->member[i], false);
        c->member[i]->without_etcd = rng_chance(&c->alone, 1, 2);
        cluster_event(c, grows_ms + rng_below(&c->alone, GROWS_MS), EVENT_ALONE, i, NULL);
    }
    for (unsigned i = 0; i < 2; i++)
        cluster_event(
            c, grows_ms + GROWS_MS + rng_below(&c->alone, c->options->length_ms / 2 + 1),
            EVENT_ALONE, c->plan.nodes, NULL);
}

bool alone_is_unknown(const struct member *m)
{
    return m->cluster->plan.has[CLUSTER_alone] && m->node != 0 && !m->ledger.peered &&
           !m->listed[0];
}

/* The others stop, and come back later. */
static void leave(struct cluster *c, struct member *last)
{
    uint64_t back_ms = c->now_ms + rng_wide(&c->alone, 1000, STAYS_MS);

    for (unsigned i = 0; i < c->plan.nodes; i++) {
        struct member *m = c->member[i];

        if (m == last)
            continue;
        m->off_until_ms = back_ms;
        trace_actor(m->name);
        if (member_runs(m))
            member_bury(m, false);
    }
    list(last, false);
    member_reload(last);
    cluster_event(c, back_ms - c->now_ms, EVENT_ALONE, last->node, NULL);
}

/* NULL: its log does not tell yet that it was part of a cluster. Nobody leaves such a node as the last one. */
static struct member *any_last(struct cluster *c)
{
    struct member *m = c->member[rng_below(&c->alone, c->plan.nodes)];

    return ledger_tells_of_peers(&m->ledger) ? m : NULL;
}

void alone_event(struct cluster *c, unsigned node)
{
    struct member *m = node < c->plan.nodes ? c->member[node] : any_last(c);

    if (c->calm || m == NULL)
        return;
    c->figures->faults[CLUSTER_alone]++;
    if (node == c->plan.nodes) {
        if (member_runs(m))
            leave(c, m);
        return;
    }
    list(m, true);
    m->without_etcd = rng_chance(&c->alone, 1, 8);
    member_reload(m);
}

void alone_calm(struct cluster *c)
{
    for (unsigned i = 0; i < c->plan.nodes; i++) {
        c->member[i]->without_etcd = false;
        c->member[i]->off_until_ms = 0;
    }
}

void alone_last(struct cluster *c)
{
    struct member *last = c->member[rng_below(&c->alone, c->plan.nodes)];

    for (unsigned i = 0; i < c->plan.nodes; i++)
        if (c->member[i] != last)
            member_kill(c->member[i], false);
    list(last, false);
    c->plan.copies = 1;
    core_set_copies(node_core(last->process), 1, c->plan.copies_wait_ms);
    member_reload(last);
    c->last = last;
    patience_begin(c, SETTLES_MS);
    cluster_event(c, UINT64_C(2) * SETTLES_MS, EVENT_LOOK, 0, NULL);
}
