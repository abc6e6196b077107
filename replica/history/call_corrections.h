/* replica/history/call_corrections.h: Applies the stored corrections (call_note.h) to the counts
 * that are read from the log. No I/O.
 *
 * Invariant: a correction beats a call's report and its estimate, in all meters and legs. It
 * changes no total, so credit never pays for more than it was charged. The one exception is a call
 * that was added without an id and without force: a report that overlaps it replaces it. */
#ifndef REPLICA_HISTORY_CALL_CORRECTIONS_H
#define REPLICA_HISTORY_CALL_CORRECTIONS_H
#include "replica/history/call_note.h"
#include "replica/history/note_filter.h"

/* The bits of event_correction.marks. */
enum {
    CALL_MARK_ADDED = 1,
    CALL_MARK_LENGTH = 2,
    CALL_MARK_MOVED = 4,
    CALL_MARK_WAIVED = 8,
    /* Its report took credit after the correction. Repeating the correction offers the refund. */
    CALL_MARK_REFUND_DUE = 16,
};
/* Warns of such a call, given its key. */
#define CALL_REFUND_DUE_FORMAT \
    "Credit has paid for a call that was corrected before Asterisk reported it. For its refund, run: tallyctl call %s"
/* Returns a new string such as "added moved", or NULL if there is no mark. */
json_t *call_marks_json(unsigned marks);
/* Adds "key", and any marks as "corrected". Takes over `row` and returns it, or NULL if out of memory. */
json_t *call_key_attach(json_t *row, struct call_key key, unsigned marks);

/* ---- one count ---- */

/* Returns true if the key is that of the count's call in the count's quota. */
bool call_key_matches(struct call_key key, const struct event *count);
/* Returns true if the count is of the note's call. */
bool call_note_covers(const struct call_note *note, const struct event *count);
/* Returns the units that a count of the note's call took from credit, and no longer owes. */
int64_t call_note_refund(const struct call_note *note, const struct event *count);
/* Returns true if the count was charged to credit or to an account. */
bool call_count_took_credit(const struct event *count);

/* From the answer to the hangup. It is empty for a count without the details of a call. */
struct call_interval {
    uint64_t start_ms, end_ms;
};

struct call_interval call_interval_of_count(const struct event *count);
/* Some counts do not say exactly when their call was: an estimate lacks its end, and a count that is not
 * dated may have been late. Returns the interval that such a count has if it can be of `call`, and
 * otherwise its own. */
struct call_interval call_interval_near(const struct event *count,
                                        struct call_interval call);
struct call_interval call_interval_of_added(const struct call_note *note);
/* Returns 0 for successive calls, although rounding makes those overlap by up to a second. */
uint64_t call_overlap_ms(struct call_interval a, struct call_interval b);
/* Returns true if calls that overlap began so close together that a correction of one is meant for
 * the other. */
bool call_began_together(struct call_interval a, struct call_interval b);

/* ---- a read of the log ---- */

struct call_corrections;

/* Takes an array of {"of", "value"}, and skips invalid notes. Only the counts that `filter` selects
 * after their correction are delivered. Returns NULL if out of memory. */
struct call_corrections *call_corrections_new(const json_t *notes,
                                              const struct note_filter *filter);
void call_corrections_free(struct call_corrections *set);
/* Returns true if counts under other keys than the filter's may affect those under its keys. */
bool call_corrections_need_all_keys(const struct call_corrections *set);

/* Call this for all events of a block before any is delivered. A correction that was made before its
 * call's report then finds the report's other meters, even if the report has a slightly different time. */
void call_corrections_preview(struct call_corrections *set, const struct event *event);
/* Passes an event on to `fn`, corrected if it is a count. Estimates must come after all reports.
 * Both functions return false if `fn` has. */
bool call_corrections_deliver(struct call_corrections *set, const struct event *event,
                              event_fn *fn, void *arg);
/* Ends a read with the added calls that no event has stood for. */
bool call_corrections_each_added(struct call_corrections *set, event_fn *fn, void *arg);

#endif
