/* replica/history/load_sweep.h: Adds the load of a limit to the rows of a report, given the
 * times at which its slots begin and end. These edges may come in any order. They are
 * buffered until the caller promises that no earlier one will follow. No I/O. */
#ifndef REPLICA_HISTORY_LOAD_SWEEP_H
#define REPLICA_HISTORY_LOAD_SWEEP_H
#include "replica/history/report.h"

struct slot_edge {
    uint64_t ms;
    int64_t max;  /* the call's maximum */
    int step;     /* 1 where the slot begins, and -1 where it ends, which must be later */
    bool is_call; /* the slot begins here, and not merely the log */
    bool uncertain; /* the slot's start or end is in doubt; equal for both of its edges */
    struct key_load *load; /* private */
};

/* Must be zero-initialized. */
struct load_sweep {
    struct key_load *loads; /* of the keys that have slots in use or buffered edges */
    struct slot_edge *edges;
    size_t count, capacity;
    size_t left_over; /* how many edges the last sweep could not cross yet */
};

/* These return false if out of memory. */
bool load_sweep_add(struct load_sweep *s, const struct report_key *key,
                    struct slot_edge edge);
/* No edge before before_ms will follow. UINT64_MAX completes the rows. */
bool load_sweep_advance(struct load_sweep *s, struct report *r, uint64_t before_ms);
void load_sweep_clear(struct load_sweep *s);

#endif
