/* replica/history/report_slots.c: Pairs the acquisitions and releases of a limit's slots.
 *
 * A peer's blocks can arrive arbitrarily late, so the log is not in time order. To avoid
 * holding all slots in memory, the first pass sweeps LAG_BATCHES behind the events. Its rows
 * are right unless a slot reaches further back.
 *
 * Otherwise the events are read again. By then, the first pass has found out how far back
 * later events reach, and has kept the irregular slots: those that are not acquired and then
 * released by one run of a node. */
#include "replica/history/report_internal.h"

#include <assert.h>
#include <stdlib.h>

#include "common/base/array.h"
#include "common/base/minmax.h"
#include "replica/history/load_sweep.h"

/* The lag is a number of events and not a time, which bounds the memory at any call rate. */
enum { BATCH_EVENTS = 1024, LAG_BATCHES = 16 };

struct slot {
    struct slot_key {
        struct id call;
        struct position acquired;
        struct report_key limit;
    } key;
    uint64_t start_ms; /* 0 if the log lacks the acquisition */
    uint64_t end_ms;   /* UINT64_MAX if it lacks the release */
    int64_t max;
    /* The run of the node that acquired the slot also released it. Otherwise the call may
     * have ended long before the release. */
    bool released_by_holder;
    bool irregular; /* an earlier pass kept it */
    UT_hash_handle hh;
};

struct slot_tracker {
    struct slot *slots;
    size_t events; /* in this pass so far */
    /* For each batch of events, the earliest time in it. After the first pass, the earliest
     * time in it or any later batch. */
    uint64_t *earliest_ms;
    size_t batches, capacity;
    uint64_t swept_ms; /* how far the first pass may have swept */
    /* The rows of this pass are wrong. In the first pass, a slot began before swept_ms. In a
     * later one, the holder and another node both released an irregular slot. */
    bool revised;
    struct load_sweep sweep;
};

/* ---- one pass ---- */

static struct slot *find_or_add_slot(struct slot_tracker *t,
                                     const struct report_key *limit,
                                     const struct event *event)
{
    const struct slot_key key = {event->id, event->acquired, *limit};
    const unsigned size =
        (unsigned)offsetof(struct slot_key, limit) + report_key_size(limit);
    struct slot *slot;

    HASH_FIND(hh, t->slots, &key, size, slot);
    if (slot != NULL)
        return slot;
    slot = malloc(sizeof *slot);
    if (slot == NULL)
        return NULL;
    *slot = (struct slot){.key = key, .end_ms = UINT64_MAX};
    HASH_ADD(hh, t->slots, key, size, slot);
    if (slot->hh.tbl != NULL)
        return slot;
    free(slot);
    return NULL;
}

/* Returns true if the event changes what is known about the slot. */
static bool update_slot(struct slot *slot, const struct event *event)
{
    const struct block *block = event->block;
    const struct slot before = *slot;

    if (event->change == EVENT_RELEASE) {
        slot->end_ms = min_u64(slot->end_ms, block->stamp_ms);
        slot->released_by_holder |= id_equal(&block->stream, &event->acquired.stream);
    } else if (slot->start_ms == 0) {
        slot->start_ms = block->stamp_ms;
        slot->max = event->max;
    }
    return slot->start_ms != before.start_ms || slot->end_ms != before.end_ms ||
           slot->released_by_holder != before.released_by_holder;
}

static bool is_certain(const struct slot *slot)
{
    return slot->start_ms != 0 && slot->released_by_holder &&
           slot->end_ms >= slot->start_ms;
}

static bool add_start(struct slot_tracker *t, const struct slot *slot, uint64_t start_ms)
{
    return load_sweep_add(
        &t->sweep, &slot->key.limit,
        (struct slot_edge){.ms = start_ms,
                           .max = slot->max,
                           .step = 1,
                           .is_call = slot->start_ms != 0,
                           .uncertain = slot->irregular && !is_certain(slot)});
}

static bool add_end(struct slot_tracker *t, const struct slot *slot, uint64_t start_ms)
{
    return load_sweep_add(&t->sweep, &slot->key.limit,
                          (struct slot_edge){.ms = max_u64(slot->end_ms, start_ms + 1),
                                             .step = -1,
                                             .uncertain = !is_certain(slot)});
}

static bool record_time(struct slot_tracker *t, uint64_t ms)
{
    if (t->events % BATCH_EVENTS == 0) {
        if (!ARRAY_RESERVE(t->earliest_ms, t->batches, t->capacity))
            return false;
        assert(t->earliest_ms != NULL);
        t->earliest_ms[t->batches++] = ms;
    }
    t->earliest_ms[t->batches - 1] = min_u64(t->earliest_ms[t->batches - 1], ms);
    return true;
}

static bool advance_sweep(struct report *r)
{
    struct slot_tracker *t = r->slots;
    const size_t batch = t->events / BATCH_EVENTS;

    return t->events % BATCH_EVENTS != 0 || batch >= t->batches ||
           load_sweep_advance(&t->sweep, r, t->earliest_ms[batch]);
}

/* Sweeps up to the earliest event of the last LAG_BATCHES, in the first pass. */
static bool advance_lagging_sweep(struct report *r)
{
    struct slot_tracker *t = r->slots;
    uint64_t earliest_ms = UINT64_MAX - 1;

    if (t->revised || t->events % BATCH_EVENTS != 0 || t->batches < LAG_BATCHES)
        return true;
    for (size_t i = t->batches - LAG_BATCHES; i < t->batches; i++)
        earliest_ms = min_u64(earliest_ms, t->earliest_ms[i]);
    t->swept_ms = max_u64(t->swept_ms, earliest_ms);
    return load_sweep_advance(&t->sweep, r, t->swept_ms);
}

/* Adds both edges in the first pass, unless the start is unknown or has been swept. */
static bool add_whole_slot(struct slot_tracker *t, const struct slot *slot)
{
    t->revised |= slot->start_ms == 0 || slot->start_ms < t->swept_ms;
    return t->revised ||
           (add_start(t, slot, slot->start_ms) && add_end(t, slot, slot->start_ms));
}

bool report_slots_add(struct report *r, const struct report_key *key,
                      const struct event *event)
{
    struct slot_tracker *t = r->slots != NULL ? r->slots : calloc(1, sizeof *t);
    struct slot *slot = t != NULL ? find_or_add_slot(t, key, event) : NULL;
    bool ok;

    r->slots = t;
    if (slot == NULL || !(r->rereading ? advance_sweep(r)
                                       : advance_lagging_sweep(r) &&
                                             record_time(t, event->block->stamp_ms)))
        return false;
    t->events++;
    if (!update_slot(slot, event))
        return true;
    if (slot->irregular) {
        t->revised = true;
        return true;
    }
    if (event->change == EVENT_ACQUIRE)
        return !r->rereading || add_start(t, slot, slot->start_ms);
    if (!is_certain(slot))
        return true;
    ok = r->rereading ? add_end(t, slot, slot->start_ms) : add_whole_slot(t, slot);
    HASH_DEL(t->slots, slot);
    free(slot);
    return ok;
}

/* ---- between passes ---- */

bool report_lacks_acquisition(const struct report *r)
{
    for (const struct slot *slot = r->slots != NULL ? r->slots->slots : NULL;
         slot != NULL; slot = slot->hh.next)
        if (slot->start_ms == 0 && slot->end_ms >= r->since_ms)
            return true;
    return false;
}

static void remove_limit_rows(struct report *r)
{
    struct report_row *row, *next;

    HASH_ITER(hh, r->rows, row, next)
    {
        if (row->key.kind != EVENT_LIMIT)
            continue;
        assert(r->rows != NULL);
        HASH_DEL(r->rows, row);
        free(row);
    }
}

/* Adds the irregular slots. Returns false if out of memory. */
static bool finish_first_pass(struct report *r, uint64_t first_ms)
{
    struct slot_tracker *t = r->slots;

    /* After a clock was set back, the sweep can have passed the time of the log's end. */
    t->revised |= min_u64(t->swept_ms, r->requested_until_ms) > r->until_ms;
    for (struct slot *slot = t->slots; slot != NULL; slot = slot->hh.next) {
        const bool precedes_range = slot->start_ms == 0 && slot->released_by_holder &&
                                    max_u64(slot->end_ms, first_ms + 1) < r->since_ms;

        slot->irregular = true;
        if (!precedes_range && !add_whole_slot(t, slot))
            return false;
    }
    return true;
}

enum err report_slots_finish(struct report *r, uint64_t first_ms)
{
    struct slot_tracker *t = r->slots;

    if (!r->rereading && !finish_first_pass(r, first_ms))
        return ERR_MEMORY;
    if (!t->revised)
        return load_sweep_advance(&t->sweep, r, UINT64_MAX) ? ERR_OK : ERR_MEMORY;
    load_sweep_clear(&t->sweep);
    remove_limit_rows(r);
    t->revised = false;
    t->events = 0;
    for (size_t i = t->batches; i-- > 1;)
        t->earliest_ms[i - 1] = min_u64(t->earliest_ms[i - 1], t->earliest_ms[i]);
    for (struct slot *slot = t->slots; slot != NULL; slot = slot->hh.next) {
        const uint64_t start_ms = slot->start_ms != 0 ? slot->start_ms : first_ms;

        slot->irregular = true;
        if (!add_start(t, slot, start_ms) || !add_end(t, slot, start_ms))
            return ERR_MEMORY;
    }
    return ERR_AGAIN;
}

void report_slots_clear(struct report *r)
{
    struct slot_tracker *t = r->slots;
    struct slot *slot, *next;

    if (t == NULL)
        return;
    slot = t->slots;
    HASH_CLEAR(hh, t->slots);
    for (; slot != NULL; slot = next) {
        next = slot->hh.next;
        free(slot);
    }
    load_sweep_clear(&t->sweep);
    free(t->earliest_ms);
    free(t);
    r->slots = NULL;
}
