/* replica/history/report_slots.c: Computes the load of a limit from its slots.
 *
 * A peer's blocks can arrive arbitrarily late, so the log is not in time order. The slots
 * are therefore collected first, and then swept in time order. */
#include "replica/history/report_internal.h"

#include <stdlib.h>
#include <string.h>

#include "common/base/minmax.h"

struct slot {
    struct slot_key {
        struct id call;
        struct position acquired;
    } key;
    uint64_t start_ms; /* 0 if the log lacks the acquisition */
    uint64_t end_ms;   /* UINT64_MAX if it lacks the release */
    int64_t max;
    /* The run of the node that acquired the slot also released it. Otherwise the call may
     * have ended long before the release. */
    bool released_by_holder;
    UT_hash_handle hh;
};

/* The slots of one key. */
struct slot_series {
    struct report_key key;
    struct slot *slots;
    UT_hash_handle hh;
};

/* ---- collecting ---- */

static struct slot_series *find_or_add_series(struct report *r,
                                              const struct report_key *key)
{
    struct slot_series *series;

    HASH_FIND(hh, r->slots, key, sizeof *key, series);
    if (series != NULL)
        return series;
    series = malloc(sizeof *series);
    if (series == NULL)
        return NULL;
    *series = (struct slot_series){.key = *key};
    HASH_ADD(hh, r->slots, key, sizeof *key, series);
    if (series->hh.tbl != NULL)
        return series;
    free(series);
    return NULL;
}

static struct slot *find_or_add_slot(struct slot_series *series,
                                     const struct event *event)
{
    const struct slot_key key = {event->id, event->acquired};
    struct slot *slot;

    HASH_FIND(hh, series->slots, &key, sizeof key, slot);
    if (slot != NULL)
        return slot;
    slot = malloc(sizeof *slot);
    if (slot == NULL)
        return NULL;
    *slot = (struct slot){.key = key, .end_ms = UINT64_MAX};
    HASH_ADD(hh, series->slots, key, sizeof key, slot);
    if (slot->hh.tbl != NULL)
        return slot;
    free(slot);
    return NULL;
}

/* A slot is kept after its release, because several nodes may release it. */
bool report_slots_add(struct report *r, const struct report_key *key,
                      const struct event *event)
{
    struct slot_series *series = find_or_add_series(r, key);
    struct slot *slot = series != NULL ? find_or_add_slot(series, event) : NULL;
    const struct block *block = event->block;

    if (slot == NULL)
        return false;
    if (event->change == EVENT_ACQUIRE) {
        slot->start_ms = block->stamp_ms;
        slot->max = event->max;
    } else {
        slot->end_ms = min_u64(slot->end_ms, block->stamp_ms);
        slot->released_by_holder |= id_equal(&block->stream, &event->acquired.stream);
    }
    return true;
}

/* ---- sweeping ---- */

/* The start or the end of a slot. */
struct edge {
    uint64_t ms;
    int step; /* 1 or -1 */
    const struct slot *slot;
};

/* The state of a limit between two edges. */
struct load {
    int64_t used;
    int64_t uncertain; /* slots in use whose start or end is in doubt */
    int64_t max;       /* given by the latest call; 0 if unknown */
    int64_t arrivals;  /* calls that began at the first edge */
    bool overbooked;   /* one of them exceeded its maximum, as when it lost a race */
};

/* Ends come first, because a slot can be reused in the millisecond of its release. */
static int compare_edges(const void *left, const void *right)
{
    const struct edge *a = left, *b = right;

    if (a->ms != b->ms)
        return a->ms < b->ms ? -1 : 1;
    if (a->step != b->step)
        return a->step - b->step;
    return (a->slot->max > b->slot->max) - (a->slot->max < b->slot->max);
}

static void cross_edge(struct load *load, const struct edge *edge)
{
    const struct slot *slot = edge->slot;

    load->used += edge->step;
    if (slot->start_ms == 0 || !slot->released_by_holder || slot->end_ms < slot->start_ms)
        load->uncertain += edge->step;
    if (edge->step > 0 && slot->start_ms != 0) {
        load->max = slot->max;
        load->arrivals++;
        load->overbooked |= load->used > slot->max;
    }
}

/* Adds a constant load to each row between two times. */
static bool add_load(struct report *r, const struct report_key *key,
                     const struct load *load, uint64_t from_ms, uint64_t to_ms)
{
    to_ms = min_u64(to_ms, r->until_ms);
    for (uint64_t ms = max_u64(from_ms, r->since_ms); ms < to_ms;) {
        struct report_row *row = report_row_at(r, *key, ms);
        uint64_t length_ms;

        if (row == NULL)
            return false;
        length_ms = min_u64(to_ms, row->end_ms) - ms;
        if (ms == from_ms)
            row->calls += load->arrivals;
        if (load->used > row->peak)
            row->peak = load->used;
        if (load->max > row->max)
            row->max = load->max;
        if (load->max > 0 && load->used >= load->max)
            row->full_ms += length_ms;
        row->call_ms += (uint64_t)load->used * length_ms;
        row->approximate |= load->uncertain > 0 || load->overbooked;
        ms += length_ms;
    }
    return true;
}

static bool sweep(struct report *r, const struct slot_series *series, uint64_t first_ms)
{
    struct edge *edges;
    struct load load = {0};
    size_t count = 0;
    bool ok = true;

    if (series->slots == NULL)
        return true;
    edges = calloc(series->slots->hh.tbl->num_items, 2 * sizeof *edges);
    if (edges == NULL)
        return false;
    for (const struct slot *slot = series->slots; slot != NULL; slot = slot->hh.next) {
        const uint64_t start_ms = slot->start_ms != 0 ? slot->start_ms : first_ms;

        edges[count++] = (struct edge){start_ms, 1, slot};
        edges[count++] = (struct edge){max_u64(slot->end_ms, start_ms + 1), -1, slot};
    }
    qsort(edges, count, sizeof *edges, compare_edges);
    for (size_t i = 0; ok && i + 1 < count; i++) {
        cross_edge(&load, &edges[i]);
        if (load.used == 0 || edges[i].ms == edges[i + 1].ms)
            continue;
        ok = add_load(r, &series->key, &load, edges[i].ms, edges[i + 1].ms);
        load.arrivals = 0;
        load.overbooked = false;
    }
    free(edges);
    return ok;
}

bool report_slots_finish(struct report *r, uint64_t first_ms)
{
    for (const struct slot_series *series = r->slots; series != NULL;
         series = series->hh.next)
        if (!sweep(r, series, first_ms))
            return false;
    return true;
}

static void free_series(struct slot_series *series)
{
    struct slot *slot = series->slots, *next;

    HASH_CLEAR(hh, series->slots);
    for (; slot != NULL; slot = next) {
        next = slot->hh.next;
        free(slot);
    }
    free(series);
}

void report_slots_clear(struct report *r)
{
    struct slot_series *series = r->slots, *next;

    HASH_CLEAR(hh, r->slots);
    for (; series != NULL; series = next) {
        next = series->hh.next;
        free_series(series);
    }
}
