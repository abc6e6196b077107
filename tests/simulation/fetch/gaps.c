/* tests/simulation/fetch/gaps.c: A model of the gaps that joins and restores leave, and the promises
 * about those that a machine inherits. */
#include "tests/simulation/fetch/world.h"

#include "replica/dir/gap_files.h"
#include "tests/lib/memory_disk.h"
#include "tests/simulation/broken.h"

/* ---- files ---- */

/* The file has a restore's gap at once, but a join's only when the node has caught up. */
void gaps_add_recorded(const struct machine *m, struct gap_list *list)
{
    const struct gap *pending = &m->gaps.pending;
    const struct gap restoring =
        gap_of_all(GAP_RESTORING, pending->since_ms, pending->until_ms);

    must(gap_list_add_all(list, &m->gaps.own));
    must(gap_list_add_all(list, &m->gaps.learned));
    if (pending->cause == GAP_RESTORE)
        must(gap_list_add(list, &restoring));
}

static void add_fetched(const struct machine *m, struct gap_list *list)
{
    struct skips skips = {0};

    (void)skips_load(&skips, m->now.disk);
    for (size_t i = 0; i < skips.count; i++) {
        (void)skip_load_chain(&skips.skip[i], m->now.disk);
        must(gap_list_add_fetched(list, &skips.skip[i]));
    }
    skips_clear(&skips);
}

void gaps_clear(struct machine *m)
{
    gap_list_clear(&m->gaps.own);
    gap_list_clear(&m->gaps.learned);
    for (size_t i = 0; i < MACHINES; i++)
        gap_list_clear(&m->gaps.expected[i]);
    memory_disk_free(m->gaps.stamps);
}

/* ---- events ---- */

static void expect_gaps(struct machine *m, uint64_t since_ms)
{
    for (size_t i = 0; i < MACHINES; i++) {
        const struct machine *peer = &m->world->machine[i];
        struct gap_list *expected = &m->gaps.expected[i];

        gap_list_clear(expected);
        m->gaps.has_heard[i] = false;
        if (peer == m)
            continue;
        must(gap_list_add_all(expected, &peer->gaps.own));
        must(gap_list_add_all(expected, &peer->gaps.learned));
        must(gap_list_add(expected, &peer->gaps.pending));
        for (size_t g = expected->count; g-- > 0;)
            if (expected->gap[g].until_ms <= since_ms)
                gap_list_remove(expected, g);
    }
}

static void set_pending(struct machine *m, struct gap gap)
{
    m->gaps.pending = gap;
    m->view.has_recorded_gaps = gap_is_empty(&gap);
}

static struct gap draw_gap(struct world *w, enum gap_cause cause)
{
    return gap_of_all(cause, w->now.wall_ms - rng_between(&w->rng, 1, DAY_MS),
                      w->now.wall_ms);
}

void gaps_join(struct machine *m)
{
    struct world *w = m->world;

    gaps_clear(m);
    m->gaps.stamps = memory_disk_new();
    set_pending(m, rng_chance(&w->rng, 1, 2) ? draw_gap(w, GAP_JOIN) : (struct gap){0});
    expect_gaps(m, 0);
    /* No node waits for the gaps of a member that has been removed. */
    for (size_t i = 0; i < MACHINES; i++) {
        gap_list_clear(&w->machine[i].gaps.expected[machine_index(m)]);
        w->machine[i].gaps.process.link[machine_index(m)] = (struct simulated_link){0};
    }
}

/* A backup has the lists of gaps, but no stamps. */
void gaps_restore(struct machine *m)
{
    memory_disk_free(m->gaps.stamps);
    m->gaps.stamps = memory_disk_new();
    set_pending(m, draw_gap(m->world, GAP_RESTORE));
    expect_gaps(m, m->gaps.pending.since_ms);
}

void gaps_settle(struct machine *m)
{
    const struct gap_list pending = {.gap = &m->gaps.pending, .count = 1};
    struct world *w = m->world;

    if (rng_chance(&w->rng, 2, 3)) {
        must(gap_list_add_all(&m->gaps.own, &pending));
        must(gap_list_add_all(&w->final_gaps, &pending));
    } else {
        for (size_t i = 0; i < MACHINES; i++)
            gap_list_remove_all(&w->machine[i].gaps.expected[machine_index(m)], &pending);
    }
    set_pending(m, (struct gap){0});
}

/* ---- checks ---- */

static void check_final(const struct machine *m)
{
    struct gap_list inherited = {0};

    add_fetched(m, &inherited);
    must(gap_list_add_all(&inherited, &m->gaps.learned));
    gap_list_remove_all(&inherited, &m->world->final_gaps);
    if (inherited.count > 0)
        broken("machine %zu has stored a gap that its sender could still close",
               machine_index(m));
    gap_list_clear(&inherited);
}

/* The gaps in the peer's fetched files travel with those blocks, so they may arrive later. */
static void check_learned(const struct machine *m, size_t peer)
{
    const struct gap_list *expected = &m->gaps.expected[peer];
    struct gap_list known = {0};

    gaps_add_recorded(m, &known);
    add_fetched(m, &known);
    add_fetched(&m->world->machine[peer], &known);
    for (size_t i = 0; i < expected->count; i++)
        if (!gap_list_has(&known, &expected->gap[i]))
            broken("machine %zu counts as complete without a gap of machine %zu",
                   machine_index(m), peer);
    gap_list_clear(&known);
}

void check_gaps(const struct machine *m)
{
    const bool is_waiting = memory_disk_has(m->gaps.stamps, GAP_STAMP_ARRIVING);

    check_final(m);
    if (is_waiting && m->world->is_calm)
        broken("machine %zu never stops waiting for gaps", machine_index(m));
    /* A node does not wait for a peer that has never announced a digest. */
    for (size_t i = 0; i < MACHINES && !is_waiting; i++)
        if (m->gaps.has_heard[i])
            check_learned(m, i);
}
