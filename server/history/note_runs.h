/* server/history/note_runs.h: Finds the runs of changes to one list, such as an import, for the
 * option `fold` of GET /v1/events. A run's first event stands for it in the tail of the log, so
 * a run of any length counts as one event of a page. No I/O. */
#ifndef SERVER_HISTORY_NOTE_RUNS_H
#define SERVER_HISTORY_NOTE_RUNS_H
#include "server/history/query.h"

/* Consecutive changes to notes that have the same name and a key. */
struct note_run {
    struct history_cursor first; /* the block and the op of its first event */
    size_t changes, deletions;
    uint64_t last_ms;
    struct history_cursor end; /* as the option `before` of a listing of notes */
    json_t *later;             /* the events after the first, while the run is short */
};

/* Zero-initialize it, and set `kept`. */
struct note_runs {
    size_t kept; /* how many of the latest runs note_runs_expand() must find */

    struct note_run *ring;
    size_t count; /* of all runs; the latest `kept` are in the ring */
    bool is_open; /* the latest run can continue */
    char name[UINT8_MAX];
    uint8_t name_len;
    struct history_cursor latest; /* the block and the op of the latest note */
    uint64_t notes_in_block;
    bool out_of_memory;
};

/* Pass every event that matches the query, in log order. The log may be read again from an
 * earlier position. Returns true if the event continues a run, and so must not be selected.
 * Unless `may_begin` is set, the event begins no run. */
bool note_runs_absorb(struct note_runs *runs, const struct event *event, bool may_begin);
/* Inserts the JSON of a selected event at the front of `list`, with its run: a long one as its
 * member "run", and a short one as further events. Returns false if out of memory. */
bool note_runs_expand(const struct note_runs *runs, const struct event *event,
                      json_t *list);
void note_runs_clear(struct note_runs *runs);

#endif
