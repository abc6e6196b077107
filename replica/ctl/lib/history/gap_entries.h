/* replica/ctl/lib/history/gap_entries.h: Lists the lasting gaps of a node as the operator sees them,
 * for `tallyctl gaps` and `cluster join`. One loss is one entry, although a join or a restore may record
 * a line and a note for each name, and each member records a line for a removal. */
#ifndef REPLICA_CTL_LIB_HISTORY_GAP_ENTRIES_H
#define REPLICA_CTL_LIB_HISTORY_GAP_ENTRIES_H
#include "replica/history/reader/completeness.h"

#define GAP_DISMISS_COMMAND "tallyctl gaps --dismiss "

enum { GAP_ID_SIZE = 8 + 1 };

struct gap_entry {
    char id[GAP_ID_SIZE]; /* a hash of the entry, so it changes if the gap grows */
    struct shortfall shortfall;
    struct gap_list lines;       /* empty if no names are known to be spared */
    struct unmerged_notes notes; /* that declare the gap to all nodes */
};

/* Zero-initialize it. */
struct gap_entries {
    struct gap_entry *entry; /* sorted by their start */
    size_t count, capacity;
};

/* `log` is what the reader has found, or a zero-initialized one to list only what the files record.
 * The caller must call gap_entries_clear(). */
void gap_entries_find(const struct history_extent *log, const char *node_name,
                      struct gap_entries *entries);
/* As above, but finds only what a dismissal of this id ends: one entry, or none. That may be the lines
 * that had the id before more arrived. */
void gap_entries_find_id(const struct history_extent *log, const char *node_name,
                         const char *id, struct gap_entries *entries);
/* Removes the entries that only concern expired history. That includes blocks from before
 * keep_since_ms, which the node's peers have expired. */
void gap_entries_remove_expired(struct gap_entries *entries,
                                const struct history_extent *log, uint64_t keep_since_ms);
void gap_entries_clear(struct gap_entries *entries);

/* Returns false if the gap concerns only counters, limits and notes. */
bool gap_entry_affects_bills(const struct gap_entry *entry);

#endif
