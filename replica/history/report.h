/* replica/history/report.h: Aggregates the events of one name by hour, day or month. The rows
 * do not depend on the order of the events. No I/O except for loading the time zone. */
#ifndef REPLICA_HISTORY_REPORT_H
#define REPLICA_HISTORY_REPORT_H
#include "common/base/calendar.h"
#include "replica/history/event.h"

/* It has no padding, and unused bytes are zero, so that it can be hashed. */
struct report_key {
    uint64_t start_ms;
    uint64_t kind;   /* an enum event_kind */
    uint64_t period; /* of a quota */
    char of[OF_MAX_BYTES];
};

struct report_row {
    struct report_key key;
    uint64_t end_ms;
    int64_t amount, corrections; /* of a counter or quota */
    /* Of a quota: the sums of the negative corrections, without their sign, and of the positive ones. */
    int64_t credit_added, credit_removed;
    /* Of a limit: */
    int64_t calls, peak, max;
    uint64_t full_ms, call_ms;
    bool approximate;
    UT_hash_handle hh;
};

/* Zero-initialize it, and set the first three members. */
struct report {
    enum calendar_unit by;       /* not CALENDAR_WEEK */
    uint64_t since_ms, until_ms; /* the range, which excludes until_ms */

    struct report_row *rows;    /* a hash table; after report_finish(), sorted by key */
    struct slot_tracker *slots; /* NULL unless the name is a limit */
    bool rereading;             /* report_finish() has asked for the events again */
    uint64_t
        requested_until_ms; /* until_ms before report_finish() has ended it with the log */
    uint64_t start_ms, end_ms; /* the hour, day or month that was looked up last */
};

/* Parses "hour", "day" or "month". Returns false for any other word. */
bool report_parse_unit(const char *word, enum calendar_unit *unit);
/* Sets r->start_ms and r->end_ms to the hour, day or month that contains the time `ms`. */
void report_find_period(struct report *r, uint64_t ms);

/* Returns true if an event of a counter or quota belongs to the range. */
bool report_counts(const struct report *r, const struct event *event);
/* Add all events, including those outside the range. Returns false if out of memory. */
bool report_add(struct report *r, const struct event *event);
/* Returns true if a slot was released in or after the range, but its acquisition has not
 * been added. */
bool report_lacks_acquisition(const struct report *r);
/* Finishes the report of a log that begins and ends at these times.
 * Errors: ERR_AGAIN   add the same events of limits in the same order, then call again
 *         ERR_MEMORY */
enum err report_finish(struct report *r, uint64_t first_ms, uint64_t last_ms);
/* Returns true if the range of a finished report begins or ends within the row. */
bool report_row_is_partial(const struct report *r, const struct report_row *row);
/* Adds the amount of a counter's or quota's event to the row. */
void report_row_add(struct report_row *row, enum event_change change, int64_t amount);
/* Returns the period and the sums of such a row as a new JSON object, or NULL. */
json_t *report_amounts_json(const struct report_row *row);
/* Returns a new JSON object (see deploy/man/tallyctl-json.5), or NULL if out of memory. */
json_t *report_row_json(const struct report *r, const struct report_row *row);
void report_clear(struct report *r);

#endif
