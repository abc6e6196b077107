/* server/history/previous_values.h: Looks up the values that changes to notes have replaced, for
 * the option `previous` of GET /v1/events and /v1/operations/ID. */
#ifndef SERVER_HISTORY_PREVIOUS_VALUES_H
#define SERVER_HISTORY_PREVIOUS_VALUES_H
#include "server/history/context.h"

/* Zero-initialize it, and set the two positions before the lookup. */
struct previous_values {
    /* The ends of the first and the last block that may have a wanted change. */
    uint64_t first_lsn, limit_lsn;

    struct tracked_note *notes;
    size_t unknown; /* wanted changes whose earlier change has not been read */
    unsigned pass;
};

/* Adds the JSON of a note's event, which must outlive *values. Add them in log order. Returns false
 * if out of memory. */
bool previous_values_want(struct previous_values *values, json_t *event);
/* Adds the member "previous" to the wanted events whose note had a value, as far as the log and the
 * archive show it. Those whose earlier change precedes the option `previous_since`, or is no longer in
 * the log, get "previous_unknown". The note of any other event had no value.
 * Errors: those of the reader. */
enum err previous_values_look_up(struct previous_values *values,
                                 struct history_context *c);
void previous_values_clear(struct previous_values *values);

#endif
