#include "replica/history/load_sweep.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>

#include "common/base/array.h"
#include "common/base/minmax.h"
#include "replica/history/report_internal.h"

/* The state of one key of a limit since its last edge. */
struct key_load {
    struct report_key key;
    uint64_t since_ms;
    int64_t used;
    int64_t uncertain;      /* slots in use whose start or end is in doubt */
    int64_t max;            /* given by the latest call; 0 if unknown */
    int64_t arrivals;       /* calls that began at since_ms */
    size_t edges;           /* how many of the buffered edges are this key's */
    struct report_row *row; /* the row that was changed last, or NULL */
    UT_hash_handle hh;
};

static struct key_load *find_or_add_load(struct load_sweep *s,
                                         const struct report_key *key)
{
    struct key_load *load;

    HASH_FIND(hh, s->loads, key, report_key_size(key), load);
    if (load != NULL)
        return load;
    load = malloc(sizeof *load);
    if (load == NULL)
        return NULL;
    *load = (struct key_load){.key = *key};
    HASH_ADD(hh, s->loads, key, report_key_size(key), load);
    if (load->hh.tbl != NULL)
        return load;
    free(load);
    return NULL;
}

bool load_sweep_add(struct load_sweep *s, const struct report_key *key,
                    struct slot_edge edge)
{
    edge.load = find_or_add_load(s, key);
    if (edge.load == NULL || !ARRAY_RESERVE(s->edges, s->count, s->capacity))
        return false;
    assert(s->edges != NULL);
    edge.load->edges++;
    s->edges[s->count++] = edge;
    return true;
}

/* Adds the key's load to each row from its last edge up to to_ms. */
static bool add_load(struct report *r, struct key_load *load, uint64_t to_ms)
{
    to_ms = min_u64(to_ms, r->until_ms);
    for (uint64_t ms = max_u64(load->since_ms, r->since_ms); ms < to_ms;) {
        struct report_row *row = load->row;
        uint64_t length_ms;

        if (row == NULL || ms >= row->end_ms) {
            struct report_key key = load->key;

            row = load->row = report_row_at(r, &key, ms);
        }
        if (row == NULL)
            return false;
        length_ms = min_u64(to_ms, row->end_ms) - ms;
        if (ms == load->since_ms)
            row->calls += load->arrivals;
        if (load->used > row->peak)
            row->peak = load->used;
        if (load->max > row->max)
            row->max = load->max;
        if (load->max > 0 && load->used >= load->max)
            row->full_ms += length_ms;
        row->call_ms += (uint64_t)load->used * length_ms;
        /* A claim that loses a race exceeds the maximum until it is dropped. */
        row->approximate |=
            load->uncertain > 0 || (load->max > 0 && load->used > load->max);
        ms += length_ms;
    }
    return true;
}

static bool cross_edge(struct load_sweep *s, struct report *r,
                       const struct slot_edge *edge)
{
    struct key_load *load = edge->load;

    if (edge->ms > load->since_ms) {
        if (load->used > 0 && !add_load(r, load, edge->ms))
            return false;
        load->since_ms = edge->ms;
        load->arrivals = 0;
    }
    load->used += edge->step;
    if (edge->uncertain)
        load->uncertain += edge->step;
    if (edge->is_call) {
        load->max = edge->max;
        load->arrivals++;
    }
    if (--load->edges == 0 && load->used == 0) {
        assert(s->loads != NULL);
        HASH_DEL(s->loads, load);
        free(load);
    }
    return true;
}

/* Ends come first, because a slot can be reused in the millisecond of its release. */
static int compare_edges(const void *left, const void *right)
{
    const struct slot_edge *a = left, *b = right;

    if (a->ms != b->ms)
        return a->ms < b->ms ? -1 : 1;
    if (a->step != b->step)
        return a->step - b->step;
    return (a->max > b->max) - (a->max < b->max);
}

/* Moves the edges before before_ms to the front, and returns their number. */
static size_t partition_edges(struct load_sweep *s, uint64_t before_ms)
{
    size_t count = 0;

    for (size_t i = 0; i < s->count; i++) {
        const struct slot_edge edge = s->edges[i];

        if (edge.ms >= before_ms)
            continue;
        s->edges[i] = s->edges[count];
        s->edges[count++] = edge;
    }
    return count;
}

bool load_sweep_advance(struct load_sweep *s, struct report *r, uint64_t before_ms)
{
    const bool is_last = before_ms == UINT64_MAX;
    size_t crossed;

    /* Waiting for the buffer to double keeps a backlog from being scanned again and again. */
    if (s->count == 0 || (!is_last && s->count < 2 * s->left_over))
        return true;
    crossed = is_last ? s->count : partition_edges(s, before_ms);
    qsort(s->edges, crossed, sizeof *s->edges, compare_edges);
    for (size_t i = 0; i < crossed; i++)
        if (!cross_edge(s, r, &s->edges[i]))
            return false;
    s->left_over = s->count -= crossed;
    memmove(s->edges, s->edges + crossed, s->count * sizeof *s->edges);
    return true;
}

void load_sweep_clear(struct load_sweep *s)
{
    struct key_load *load = s->loads, *next;

    HASH_CLEAR(hh, s->loads);
    for (; load != NULL; load = next) {
        next = load->hh.next;
        free(load);
    }
    free(s->edges);
    *s = (struct load_sweep){.count = 0};
}
