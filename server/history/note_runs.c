#include "server/history/note_runs.h"

#include <stdlib.h>
#include <string.h>

#include "common/base/minmax.h"

enum {
    RUN_CHANGES_MIN = 5,  /* Fewer changes are listed one by one. */
    RUN_PAUSE_MS = 60000, /* A longer pause ends a run. */
};

static struct history_cursor position_of(const struct event *event)
{
    return (struct history_cursor){event->after.lsn, event->op_index};
}

void note_runs_clear(struct note_runs *runs)
{
    for (size_t i = 0; i < min_u64(runs->count, runs->kept); i++)
        json_decref(runs->ring[i].later);
    free(runs->ring);
    *runs = (struct note_runs){.kept = runs->kept, .out_of_memory = runs->out_of_memory};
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

static struct note_run *latest_run(const struct note_runs *runs)
{
    return &runs->ring[(runs->count - 1) % runs->kept];
}

static bool continues(const struct note_runs *runs, const struct event *event)
{
    return runs->is_open && event->name.len == runs->name_len &&
           memcmp(event->name.bytes, runs->name, runs->name_len) == 0 &&
           event->block->stamp_ms <= latest_run(runs)->last_ms + RUN_PAUSE_MS;
}

static void add_change(struct note_runs *runs, const struct event *event)
{
    struct note_run *run = latest_run(runs);

    run->changes++;
    run->deletions += event->change == EVENT_FORGET;
    run->last_ms = event->block->stamp_ms;
    run->end = (struct history_cursor){event->after.lsn, runs->notes_in_block};
    if (run->changes == 2)
        run->later = json_array();
    if (run->changes > 1 && run->changes < RUN_CHANGES_MIN)
        runs->out_of_memory |= json_array_append_new(run->later, event_json(event)) != 0;
}

static void begin_run(struct note_runs *runs, const struct event *event)
{
    if (runs->ring == NULL)
        runs->ring = calloc(runs->kept, sizeof *runs->ring);
    if (runs->ring == NULL) {
        runs->out_of_memory = true;
        return;
    }
    runs->count++;
    json_decref(latest_run(runs)->later);
    *latest_run(runs) = (struct note_run){.first = position_of(event)};
    runs->is_open = true;
    runs->name_len = event->name.len;
    memcpy(runs->name, event->name.bytes, event->name.len);
    add_change(runs, event);
}

bool note_runs_absorb(struct note_runs *runs, const struct event *event, bool may_begin)
{
    const bool is_in_list = event->kind == EVENT_NOTE && event->of.len > 0;

    if (event->kind == EVENT_NOTE)
        advance(runs, event);
    if (is_in_list && continues(runs, event)) {
        add_change(runs, event);
        return true;
    }
    runs->is_open = false;
    if (is_in_list && may_begin)
        begin_run(runs, event);
    return false;
}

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
    if (run != NULL && run->changes >= RUN_CHANGES_MIN)
        return json_object_set_new(json_array_get(list, 0), "run", run_json(run)) == 0;
    for (size_t i = 0; run != NULL && i < json_array_size(run->later); i++)
        if (json_array_insert(list, 0, json_array_get(run->later, i)) != 0)
            return false;
    return true;
}
