/* tests/simulation/cluster/plan_run_from_seed.c: Derives a cluster history's plan from its seed: the
 * number of nodes, their settings, the load and the enabled faults. */
#include "tests/simulation/cluster/cluster.h"
#include "tests/simulation/cluster/long_outage.h"
#include "tests/simulation/cluster/scenarios.h"
#include "tests/simulation/models/leases.h"
#include "tests/simulation/models/notes.h"

enum {
    BATCH_COUNTS = 700, /* counts per event loop iteration: a block of about 64 KiB */
};

/* Enables a random subset of the faults. A history with all faults at once would rarely
 * explore any of them deeply. */
static void draw_faults(struct cluster *c, struct rng *r)
{
    struct cluster_plan *p = &c->plan;

    for (unsigned i = 0; i < CLUSTER_ETCD_FAULT; i++)
        p->has[i] = rng_chance(r, 1, 3);
    if (!p->has[CLUSTER_kill] && !p->has[CLUSTER_power])
        p->has[rng_chance(r, 1, 2) ? CLUSTER_kill : CLUSTER_power] = true;
    for (unsigned i = 0; i < CLUSTER_FAULT_COUNT; i++)
        if ((c->options->without & (1U << i)) != 0)
            p->has[i] = false;
}

static void draw_nodes(struct cluster *c, struct rng *r)
{
    static const unsigned sizes[] = {1, 2, 2, 2, 3, 3, 3, 3, 3, 3, 3, 4, 4, 5, 5, 7};
    struct cluster_plan *p = &c->plan;

    p->nodes = sizes[rng_below(r, sizeof sizes / sizeof *sizes)];
    /* The limits model knows exactly what a lone node must answer. */
    if (c->options->kind == &kind_limits && c->options->seed % 10 == 3)
        p->nodes = 1;
    p->witness = p->nodes;
    if (p->nodes > 2 && rng_chance(r, 1, 5))
        p->witness = (unsigned)rng_below(r, p->nodes);
    p->join_wait_ms = rng_wide(r, 2000, 60 * 1000);
    for (unsigned i = 1; i < p->nodes; i++)
        p->late[i] = p->has[CLUSTER_late] && rng_chance(r, 1, 2);
    p->unlisted = p->has[CLUSTER_late] && rng_chance(r, 1, 2);
}

static void draw_plan(struct cluster *c)
{
    struct cluster_plan *p = &c->plan;
    struct rng r;

    rng_seed(&r, c->options->seed, 0);
    draw_faults(c, &r);
    draw_nodes(c, &r);
    p->real_crypto = c->options->seed % 10 == 0;
    p->retires = c->options->seed % 8 >= 6;
    p->call_ms = rng_wide(&r, 200, 8000);
    p->burst_ms = rng_wide(&r, 20 * 1000, 300 * 1000);
    p->burst_calls = rng_wide(&r, 50, 3000);
    p->crash_ms = rng_wide(&r, 10 * 1000, 300 * 1000);
    p->fault_ms = rng_wide(&r, 1000, 30 * 1000);
    p->counters = (unsigned)rng_wide(&r, 1, ARCHIVE_COUNTERS);
    p->tag_max = rng_chance(&r, 1, 2) ? 0 : (unsigned)rng_between(&r, 1, TAG_MAX_BYTES);
    p->requests = 1U << rng_between(&r, 10, 15);
    p->turn_counts = p->requests / 2 < BATCH_COUNTS ? p->requests / 2 : BATCH_COUNTS;
    p->checkpoint_bytes = rng_wide(&r, 32 * 1024, 2 * 1024 * 1024);
    p->checkpoint_ms = rng_wide(&r, 5 * 1000, 600 * 1000);
    p->error_rate = (uint32_t)rng_wide(&r, 20, 2000);
    if (rng_chance(&r, 1, 4)) { /* Write so much that old log segments get deleted. */
        for (unsigned i = CLUSTER_wipe; i < CLUSTER_ETCD_FAULT; i++)
            p->has[i] = (p->has[i] || i == CLUSTER_burst || rng_chance(&r, 1, 2)) &&
                        (c->options->without & (1U << i)) == 0;
        p->burst_ms = rng_between(&r, 5, 20) * 1000;
        p->burst_calls = rng_between(&r, 2000, 6000);
        p->checkpoint_bytes = 256 * 1024;
        p->checkpoint_ms = 20 * 1000;
    }
    p->slice = (size_t)1 << p->checkpoint_ms % 5;
    p->piece_bytes = c->options->seed % 5 == 1 ? p->requests : 0;
    p->copies = rng_chance(&r, 1, 4) && p->nodes > 1
                    ? (unsigned)rng_between(&r, 2, p->nodes < 3 ? 2 : 3)
                    : 1;
    p->copies_wait_ms = rng_wide(&r, 100, 5000);
    p->loss = (unsigned)rng_wide(&r, 1, 300);
    p->twice = (unsigned)rng_wide(&r, 1, 200);
    p->delay_ms = rng_wide(&r, 5, p->has[CLUSTER_reorder] ? 5000 : 50);
    p->etcd = c->options->seed % 3 == 1 && p->nodes > 1;
    p->etcd_goes = rng_chance(&r, 1, 3);
    p->number_wait_ms = rng_chance(&r, 1, 4) ? 0 : rng_wide(&r, 10, 5000);
    p->late_fails = rng_chance(&r, 1, 3);
    p->votes = c->options->seed % 16 == 5 || (p->etcd && c->options->seed % 8 == 2);
}

/* Plans bursts of calls so large that one etcd response numbers the counts of many log
 * blocks, and the node has already evicted the oldest request ids in those blocks. */
static void draw_crowd(struct cluster_plan *p, struct rng *r)
{
    p->turn_counts = (unsigned)rng_wide(r, 10, 200);
    p->requests = 1U << rng_between(r, 10, 12);
    p->burst_ms = rng_between(r, 60, 180) * 1000;
    p->burst_calls = rng_between(r, 3000, 6000);
    p->number_wait_ms = rng_wide(r, 1000, 20000);
    p->has[CLUSTER_burst] = true;
}

/* Randomly enables the faults that need an etcd. CLUSTER_alone (a standalone node) and
 * CLUSTER_crowd (thousands of simultaneous callers) displace other faults, so they have a
 * chance of 1 in 4 rather than 1 in 2. */
static void draw_etcd(struct cluster *c)
{
    struct cluster_plan *p = &c->plan;
    struct rng r;

    rng_seed(&r, c->options->seed, 19);
    for (unsigned i = CLUSTER_ETCD_FAULT; i < CLUSTER_absent; i++)
        p->has[i] = rng_chance(&r, 1, i < CLUSTER_alone ? 2 : 4) &&
                    (c->options->without & (UINT32_C(1) << i)) == 0;
    if (p->has[CLUSTER_crowd])
        draw_crowd(p, &r);
}

/* Plans the standalone scenario (standalone_to_cluster_scenario.h). It excludes other faults that change peer
 * lists, and those that copy a node, which might not have joined the cluster yet. */
static void draw_standalone(struct cluster *c)
{
    static const enum cluster_fault excluded[] = {CLUSTER_clone, CLUSTER_resume,
                                                  CLUSTER_reload, CLUSTER_late};
    struct cluster_plan *p = &c->plan;

    if (!p->etcd)
        p->has[CLUSTER_alone] =
            c->options->seed % 16 == 7 && p->nodes > 1 &&
            (c->options->without & (UINT32_C(1) << CLUSTER_alone)) == 0;
    for (size_t i = 0; i < sizeof excluded / sizeof *excluded && p->has[CLUSTER_alone];
         i++)
        p->has[excluded[i]] = false;
    if (p->has[CLUSTER_alone])
        p->unlisted = false;
    for (unsigned i = 0; i < p->nodes && p->has[CLUSTER_alone]; i++)
        p->late[i] = false;
}

void plan_draw(struct cluster *c)
{
    draw_plan(c);
    if (c->plan.etcd)
        draw_etcd(c);
    draw_standalone(c);
    long_outage_plan(c);
    sim_notes_plan(c);
    sim_leases_plan(c);
    scenario_plan(c);
}
