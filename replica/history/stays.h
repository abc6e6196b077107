/* replica/history/stays.h: Divides a phone's history into stays, and adds up their minutes.
 * No I/O.
 *
 * Each note names the check-out before it, so the stays form a chain from the stored note. A
 * check-out that was undone, or that lost to one at another node, is not on that chain. Where a phone
 * had no note, corrections and deletions end its stays, as in version 0.6.0. */
#ifndef REPLICA_HISTORY_STAYS_H
#define REPLICA_HISTORY_STAYS_H
#include "replica/history/stay_log.h"

#define STAY_OPEN UINT64_MAX

/* It has the counts that were logged in (from_ms, until_ms]. */
struct stay {
    uint64_t from_ms,
        until_ms; /* 0 with STAY_AT_LOG, and STAY_OPEN for the current stay */
    enum stay_start began;
    bool follows_note;
    struct stay_note end; /* the check-out. If that has no note, only `quota` is set. */
    int64_t minutes, prepaid; /* what its calls have used, and taken from the credit */
    int64_t used;             /* what they have counted in end.quota */
    struct stay_quota credit; /* from which its calls are prepaid */
    /* The time of its last possible check-out by version 0.6.0, or 0, and the minutes to bill after it. */
    uint64_t cleared_ms;
    int64_t to_bill_since_cleared;
    bool is_incomplete; /* set by the reader of the log */
};

/* Returns the open stay, given the stored note and the quota by which the guest is billed. */
struct stay stay_open(const struct stay_log *log, const struct stay_note *stored,
                      const struct stay_quota *billed);
/* Replaces *stay with the one before it. Returns false if the log has none. */
bool stay_previous(const struct stay_log *log, struct stay *stay);

int64_t stay_minutes_to_bill(const struct stay *stay);

enum { STAY_WARNING_SIZE = 400 };
/* Returns NULL unless the stay may have the calls of several guests. The warning is in `text`. */
const char *stay_warning(const struct stay *stay, bool with_minutes,
                         char text[STAY_WARNING_SIZE]);

/* ---- JSON: each function returns a new object, or NULL if out of memory ---- */

struct stay_viewer {
    bool (*may_see)(const void *arg, const char *quota); /* NULL allows all */
    const void *arg;
};

/* Returns the amount that the check-out has set to 0 in each quota. */
json_t *stay_cleared_json(const struct stay_note *note, struct stay_viewer viewer);
/* See Stay in server/api/openapi.json. */
json_t *stay_json(const struct stay *stay, struct stay_viewer viewer);

#endif
