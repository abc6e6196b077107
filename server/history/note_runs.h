/* server/history/note_runs.h: Finds the runs of changes to one list, such as an import, for the
 * option `fold` of GET /v1/events. A run's first event stands for it in the tail of the log, so
 * a run of any length counts as one event of a page. No I/O.
 *
 * A run has the changes of one operation, whatever was logged between them. Changes without an
 * operation form a run while they are consecutive and have the same author. */
#ifndef SERVER_HISTORY_NOTE_RUNS_H
#define SERVER_HISTORY_NOTE_RUNS_H
#include "server/history/query.h"

/* What the changes of a run have in common. Unused bytes are zero, so that it can be hashed. */
struct run_key {
    struct id operation;
    char name[NAME_MAX_BYTES];
};

/* Zero-initialize it, and set the first two members. */
struct note_runs {
    size_t kept; /* how many of the latest runs note_runs_expand() must find */
    /* The query selects single changes, so an operation with few of them is not folded. */
    bool is_search;

    struct note_run *ring;
    size_t count; /* of all runs; the latest `kept` are in the ring */
    struct open_operation *operations; /* a hash table, least recently changed first */
    /* The latest run has no operation, and can continue with this list and author. */
    bool is_open;
    struct run_key open_key;
    char by[UINT8_MAX];
    uint8_t by_len;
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
