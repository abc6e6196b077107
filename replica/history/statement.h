/* replica/history/statement.h: Itemizes the events of a quota. For each key, a statement lists
 * its calls, then its corrections and resets, and then the total of each period. No I/O. */
#ifndef REPLICA_HISTORY_STATEMENT_H
#define REPLICA_HISTORY_STATEMENT_H
#include "replica/history/event.h"

/* Zero-initialize it. */
struct statement {
    struct statement_item **items;
    size_t count, capacity;
    bool has_corrected; /* One of the calls is corrected. */
};

/* Adds a copy of a quota's event; events must come in log order. A withdrawal removes its
 * count instead. Returns false if out of memory. */
bool statement_add(struct statement *s, const struct event *event);

/* Returns true if one of the calls has a route. */
bool statement_has_routes(const struct statement *s);

/* Receives a row (see deploy/man/tallyctl-json.5) and takes over its reference. The row is
 * NULL if out of memory. Returns false to stop. */
typedef bool statement_row_fn(void *arg, json_t *row);
/* Sorts the statement and passes each row to `fn`. Returns false if that has stopped it. */
bool statement_each_row(struct statement *s, statement_row_fn *fn, void *arg);
void statement_clear(struct statement *s);

#endif
