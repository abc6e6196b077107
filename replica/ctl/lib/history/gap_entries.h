/* replica/ctl/lib/history/gap_entries.h: Lists the lasting gaps of a node as the operator sees them,
 * for `tallyctl gaps` and `cluster join`. A join or a restore may record a line for each name, and
 * those lines form one entry. So do the lines that several members have passed on for one removal. */
#ifndef REPLICA_CTL_LIB_HISTORY_GAP_ENTRIES_H
#define REPLICA_CTL_LIB_HISTORY_GAP_ENTRIES_H
#include "replica/history/reader/completeness.h"

#define GAP_DISMISS_COMMAND "tallyctl gaps --dismiss "

enum { GAP_ID_SIZE = 8 + 1 };

struct gap_entry {
    char id[GAP_ID_SIZE]; /* a hash of the entry, so it changes if the gap grows */
    struct shortfall shortfall;
    struct gap_list lines; /* empty if no names are known to be spared */
};

/* Zero-initialize it. */
struct gap_entries {
    struct gap_entry *entry; /* sorted by their start */
    size_t count, capacity;
};

/* `log` is what the reader has found, or a zero-initialized one to list only what the files record.
 * Call gap_entries_clear() in any case. Returns false after printing an error. */
bool gap_entries_find(const struct history_extent *log, const char *node_name,
                      struct gap_entries *entries);
void gap_entries_clear(struct gap_entries *entries);

/* Returns false if the gap concerns only counters, limits and notes. */
bool gap_entry_affects_bills(const struct gap_entry *entry);

#endif
