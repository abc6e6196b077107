#include "server/history/note_runs.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>

#include "common/base/minmax.h"

#define HASH_NONFATAL_OOM 1
#include <uthash.h>

enum {
    RUN_CHANGES_MIN = 5,
    /* A longer pause ends a run. */
    RUN_PAUSE_MS = 60 * 1000,
    OPERATION_PAUSE_MS = 60 * 60 * 1000,
};

struct note_run {
    struct history_cursor first; /* the block and the op of its first event */
    size_t changes, deletions;
    size_t changes_min; /* Fewer changes are listed one by one. */
    uint64_t last_ms;
    struct history_cursor end; /* as the option `before` of a listing of notes */
    json_t *later;             /* the events after the first, while the run is short */
};

/* It outlasts its run's place in the ring, so that later changes begin no second run. */
struct open_operation {
    struct run_key key;
    size_t number; /* of its run */
    uint64_t last_ms;
    UT_hash_handle hh;
};

static struct history_cursor position_of(const struct event *event)
{
    return (struct history_cursor){.lsn = event->after.lsn, .index = event->op_index};
}

void note_runs_clear(struct note_runs *runs)
{
    struct open_operation *open = runs->operations, *next;

    HASH_CLEAR(hh, runs->operations);
    for (; open != NULL; open = next) {
        next = open->hh.next;
        free(open);
    }
    for (size_t i = 0; i < min_u64(runs->count, runs->kept); i++)
        json_decref(runs->ring[i].later);
    free(runs->ring);
    *runs = (struct note_runs){.kept = runs->kept,
                               .is_search = runs->is_search,
                               .out_of_memory = runs->out_of_memory};
}

/* An op changes at most one note, so a position that does not advance begins another read. */
static void advance(struct note_runs *runs, const struct event *note)
{
    const struct history_cursor at = position_of(note);

    if (at.lsn < runs->latest.lsn ||
        (at.lsn == runs->latest.lsn && at.index <= runs->latest.index))
        note_runs_clear(runs);
    runs->notes_in_block = at.lsn == runs->latest.lsn ? runs->notes_in_block + 1 : 1;
    runs->latest = at;
}

/* Returns NULL if the run has left the ring. Runs are numbered from 0. */
static struct note_run *run_at(const struct note_runs *runs, size_t number)
{
    return runs->count - number <= runs->kept ? &runs->ring[number % runs->kept] : NULL;
}

static void add_change(struct note_runs *runs, struct note_run *run,
                       const struct event *event)
{
    if (run == NULL)
        return;
    run->changes++;
    run->deletions += event->change == EVENT_FORGET;
    run->last_ms = event->block->stamp_ms;
    run->end = (struct history_cursor){
        event->after.lsn,
        id_is_zero(&event->operation) ? runs->notes_in_block : UINT64_MAX,
        event->operation};
    if (run->changes == 1 || run->changes >= run->changes_min)
        return;
    if (run->later == NULL)
        run->later = json_array();
    runs->out_of_memory |= json_array_append_new(run->later, event_json(event)) != 0;
}

/* Returns false if out of memory. */
static bool begin_run(struct note_runs *runs, const struct event *event)
{
    struct note_run *run;

    if (runs->ring == NULL)
        runs->ring = calloc(runs->kept, sizeof *runs->ring);
    runs->out_of_memory |= runs->ring == NULL;
    if (runs->ring == NULL)
        return false;
    run = &runs->ring[runs->count++ % runs->kept];
    json_decref(run->later);
    *run = (struct note_run){.first = position_of(event), .changes_min = RUN_CHANGES_MIN};
    if (!id_is_zero(&event->operation) && !runs->is_search)
        run->changes_min = event->operation_kind.len > 0 ? 1 : 2;
    add_change(runs, run, event);
    return true;
}

/* ---- operations ---- */

static void forget_idle_operations(struct note_runs *runs, uint64_t now_ms)
{
    while (runs->operations != NULL &&
           runs->operations->last_ms + OPERATION_PAUSE_MS < now_ms) {
        struct open_operation *oldest = runs->operations;

        assert(oldest->hh.prev == NULL);
        HASH_DEL(runs->operations, oldest);
        free(oldest);
    }
}

/* Puts an operation that is not in the table at its end. */
static void keep_open(struct note_runs *runs, struct open_operation *open, uint64_t ms)
{
    open->last_ms = ms;
    HASH_ADD(hh, runs->operations, key, sizeof open->key, open);
    if (open->hh.tbl != NULL)
        return;
    runs->out_of_memory = true;
    free(open);
}

static bool absorb_by_operation(struct note_runs *runs, const struct run_key *key,
                                const struct event *event, bool may_begin)
{
    const uint64_t ms = event->block->stamp_ms;
    struct open_operation *open;

    forget_idle_operations(runs, ms);
    HASH_FIND(hh, runs->operations, key, sizeof *key, open);
    if (open != NULL) {
        add_change(runs, run_at(runs, open->number), event);
        if (open->last_ms < ms) {
            HASH_DEL(runs->operations, open);
            keep_open(runs, open, ms);
        }
        return true;
    }
    if (!may_begin || !begin_run(runs, event))
        return false;
    open = malloc(sizeof *open);
    runs->out_of_memory |= open == NULL;
    if (open != NULL) {
        *open = (struct open_operation){.key = *key, .number = runs->count - 1};
        keep_open(runs, open, ms);
    }
    return false;
}

/* ---- changes without an operation ---- */

static bool continues(const struct note_runs *runs, const struct run_key *key,
                      const struct event *event)
{
    return memcmp(key, &runs->open_key, sizeof *key) == 0 &&
           event->by.len == runs->by_len &&
           (runs->by_len == 0 || memcmp(event->by.bytes, runs->by, runs->by_len) == 0) &&
           event->block->stamp_ms <=
               run_at(runs, runs->count - 1)->last_ms + RUN_PAUSE_MS;
}

bool note_runs_absorb(struct note_runs *runs, const struct event *event, bool may_begin)
{
    struct run_key key = {.operation = event->operation};
    bool was_open;

    if (event->kind == EVENT_NOTE)
        advance(runs, event);
    was_open = runs->is_open;
    runs->is_open = false;
    if (event->kind != EVENT_NOTE)
        return false;
    memcpy(key.name, event->name.bytes, min_u64(event->name.len, sizeof key.name));
    if (!id_is_zero(&event->operation))
        return absorb_by_operation(runs, &key, event, may_begin);
    if (event->of.len == 0)
        return false;
    if (was_open && continues(runs, &key, event)) {
        add_change(runs, run_at(runs, runs->count - 1), event);
        return runs->is_open = true;
    }
    runs->is_open = may_begin && begin_run(runs, event);
    runs->open_key = key;
    runs->by_len = event->by.len;
    if (event->by.len > 0)
        memcpy(runs->by, event->by.bytes, event->by.len);
    return false;
}

/* ---- the response ---- */

static const struct note_run *find_run(const struct note_runs *runs,
                                       const struct event *event)
{
    const struct history_cursor at = position_of(event);

    for (size_t i = 0; event->kind == EVENT_NOTE && i < min_u64(runs->count, runs->kept);
         i++)
        if (runs->ring[i].first.lsn == at.lsn && runs->ring[i].first.index == at.index)
            return &runs->ring[i];
    return NULL;
}

static json_t *run_json(const struct note_run *run)
{
    char before[HISTORY_CURSOR_SIZE];

    history_cursor_format(run->end, before);
    return json_pack("{s:I, s:I, s:I, s:s}", "changes", (json_int_t)run->changes,
                     "deletions", (json_int_t)run->deletions, "last_ms",
                     (json_int_t)run->last_ms, "before", before);
}

bool note_runs_expand(const struct note_runs *runs, const struct event *event,
                      json_t *list)
{
    const struct note_run *run = find_run(runs, event);

    if (runs->out_of_memory || json_array_insert_new(list, 0, event_json(event)) != 0)
        return false;
    if (run != NULL && run->changes >= run->changes_min)
        return json_object_set_new(json_array_get(list, 0), "run", run_json(run)) == 0;
    for (size_t i = 0; run != NULL && i < json_array_size(run->later); i++)
        if (json_array_insert(list, 0, json_array_get(run->later, i)) != 0)
            return false;
    return true;
}
