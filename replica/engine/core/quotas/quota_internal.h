/* replica/engine/core/quotas/quota_internal.h: Shared by the files that implement quotas.h.
 *   quotas.c            requests and responses
 *   quota_target.c      which key and period a request refers to
 *   quota_countdown.c   whether a for= is a fixed period or a countdown
 *   quota_totals.c      which records count towards the total of a period at a given time
 *   quota_period.c      the length and precision of periods
 *   quota_legacy.c      the records of version 0.1.0
 *   quota_receipts.c    the ids of corrections, which outlast their records
 *   quota_reports.c     which reports of calls change a total, and how long they are remembered
 *   quota_compaction.c  writes and drops records; merges counts whose ids have expired
 *   quota_listing.c     listings and statistics */
#ifndef REPLICA_ENGINE_CORE_QUOTAS_QUOTA_INTERNAL_H
#define REPLICA_ENGINE_CORE_QUOTAS_QUOTA_INTERNAL_H
#include "replica/engine/core/quotas/quota_index.h"

#define QUOTA_MINUTE_MS UINT64_C(60000)
#define QUOTA_HOUR_MS   (60 * QUOTA_MINUTE_MS)
#define QUOTA_DAY_MS    (24 * QUOTA_HOUR_MS)

enum {
    /* Requests this close in time may come from consecutive lines of a dialplan. */
    QUOTA_SAME_CALL_MS = 1000,
    /* While a key has a total, it keeps the last record of this many periods. */
    QUOTA_RECENT_PERIODS = 4,
    /* Request ids expire in so many steps per lifetime, so that many counts share the block
     * and the sync of their compaction. An id lasts up to one step longer. */
    QUOTA_EXPIRY_STEPS = 10,
};

/* The period that a request refers to. */
struct quota_choice {
    uint64_t period;
    bool ambiguous; /* the request could also mean another period */
};

/* ---- quota_target.c ---- */

/* What a request refers to. */
struct quota_target {
    struct quota_index *index;
    struct quota_key key; /* of the request's record */
    struct quota *quota;  /* NULL if the key has no records */
    uint64_t period;
    bool ambiguous; /* the request could also mean another period */
};

/* Returns the period that the request names with for= or per=, or by omitting them. */
uint64_t quota_named_period(const struct msg_request *request);
struct quota_target quota_target_of(const struct core *core,
                                    const struct msg_request *request);
/* Returns the record with the request's id, or NULL, and sets t->key to its key. One id
 * may be counted in several periods, so the key has an id that is derived from both. A stored
 * record may also have the request's id itself. */
struct quota_record *quota_target_record(struct quota_target *t,
                                         const struct msg_request *request);
/* A correction stops no call, so it is refused rather than guessed. */
bool quota_is_ambiguous_correction(const struct quota_target *t,
                                   const struct msg_request *request);
void quota_warn_of_period(const struct quota_target *t,
                          const struct msg_request *request);
/* Returns the expiry time of a new count, or 0 for never. open_ms is that of the window
 * that is already open, if any. */
uint64_t quota_expiry_of(const struct core *core, const struct quota_target *t,
                         const struct msg_request *request, uint64_t open_ms);
/* Returns quota_value.stale_s for a new count. A correction takes that of the key's other counts. */
uint64_t quota_stale_time_of(const struct core *core, const struct quota_target *t,
                             const struct msg_request *request);

/* ---- quota_period.c ---- */

/* Returns the greatest length of a period, or 0 if it has no bound. */
uint64_t quota_period_length_ms(uint64_t period);
/* Returns the unit of a round duration, such as a person would write: whole days or hours,
 * or fewer than 120 minutes or seconds. Returns 0 for any other duration. */
uint64_t quota_round_unit_ms(uint64_t duration_ms);
/* Returns how far apart two values of one countdown may put its deadline. */
uint64_t quota_tolerance_ms(uint64_t a_ms, uint64_t b_ms);
/* Returns when a rolling count that is made at wall_ms expires. */
uint64_t quota_rolling_expiry(uint64_t wall_ms, uint64_t duration_ms);

/* ---- quota_legacy.c ---- */

/* Returns true if `period` could have opened the legacy window, which then counts towards
 * it. So a shortened for= does not inherit the total. */
bool quota_legacy_window_fits(const struct quota_window *window, uint64_t period,
                              uint64_t wall_ms);

/* ---- quota_totals.c ---- */

/* Returns the index in the state of the limits component. */
struct quota_index *quotas_index(const struct core *core);

bool quota_has_expired(uint64_t ends_ms, uint64_t wall_ms);
/* Returns true if the window, which may be NULL, counts towards `period` at wall_ms. */
bool quota_window_applies(const struct quota_window *window, uint64_t period,
                          uint64_t wall_ms);
bool quota_window_is_live(const struct quota_window *window, uint64_t wall_ms);
/* Converts a sum of amounts to a total, clamping it to TOTAL_MAX. */
int64_t quota_clamp(uint64_t amount);

/* In the functions below, `quota` may be NULL. */

/* Iterates over the windows that have not expired. */
#define FOR_OPEN_WINDOWS(w, quota, wall_ms)                                          \
    for (const struct quota_window *(w) = (quota) != NULL ? (quota)->windows : NULL; \
         (w) != NULL && !quota_has_expired((w)->ends_ms, wall_ms); (w) = (w)->next)

struct quota_total {
    int64_t amount, max;
    uint64_t ends_ms;      /* when the first of its windows ends; 0 if none does */
    uint64_t last_ends_ms; /* when the last of them ends */
    bool exists;           /* it has a window */
};
struct quota_total quota_total(const struct quota *quota, uint64_t period,
                               uint64_t wall_ms);

/* Returns the record of request `id` in `period`, or NULL. */
struct quota_record *quota_find_count(const struct quota *quota, const struct id *id,
                                      uint64_t period);
/* Returns the window in which `period` was counted last, even if it has expired. Returns
 * NULL unless the period is among the QUOTA_RECENT_PERIODS that were counted last. */
const struct quota_window *quota_recent_window(const struct quota *quota,
                                               uint64_t period);
/* Returns the period that was counted last, even if it has ended, or QUOTA_LEGACY if none
 * is known. The choice is ambiguous if another period has a total. */
struct quota_choice quota_latest_period(const struct quota *quota, uint64_t wall_ms);
/* Returns true if the quota has a total in any period. */
bool quota_is_live(const struct quota *quota, uint64_t wall_ms);
/* Returns the time from which all of the quota's totals are stale (struct quota_value):
 * UINT64_MAX if one never will be, and 0 if it has none. */
uint64_t quota_stale_s(const struct quota *quota, uint64_t wall_ms);
/* Returns the records that `name` has without a key, or NULL. */
const struct quota *quota_without_key(const struct core *core, const char *name,
                                      uint8_t len);
/* Returns true if a counter competes with a quota for `name`. One that is retired at 0 does
 * not. */
bool quota_has_rival_counter(const struct core *core, const char *name, uint8_t len);
/* Returns true if the quota was counted after the counter of the same name. */
bool quota_shadows_counter(const struct core *core, const struct quota *quota);

/* ---- quota_countdown.c ---- */

/* Returns the period of a request with for=: its own duration or, for a countdown, that of
 * the running total which it continues. `quota` may be NULL. */
struct quota_choice quota_resolve_duration(const struct quota *quota,
                                           const struct msg_request *request,
                                           uint64_t wall_ms);

/* ---- quota_receipts.c ---- */

/* Where a request's receipt is, or would be, stored. */
struct quota_receipt {
    bool applies; /* the request is a correction; otherwise the other members are zero */
    struct quota_key key;
    const struct quota_record *stored; /* NULL if there is none */
    /* If the request is a repeat: the unexpired receipt that proves it, which is `stored` or
     * that of its other id. Otherwise NULL. */
    const struct quota_record *original;
    bool is_pending; /* the pending block changes one of these receipts */
};
/* `period` is the one that the request names or, if it names none, that the node has chosen. */
struct quota_receipt quota_receipt_find(const struct core *core,
                                        const struct msg_request *request,
                                        uint64_t period);
/* Returns the number of ops that quota_receipt_put() adds. */
unsigned quota_receipt_ops(const struct core *core, const struct quota_receipt *receipt);
/* Adds the receipt, if it applies, to the pending block. `count` is the value of the
 * correction's record. */
void quota_receipt_put(struct core *core, const struct quota_receipt *receipt,
                       uint64_t rank, const struct quota_value *count);

/* ---- quota_ops.c ---- */

/* Adds an op to the pending block that puts `value` under `key`. *entry supplies the rank
 * and the expiry time. `reason` may be NULL. */
void quota_put(struct core *core, const struct quota_key *key, struct entry entry,
               const struct quota_value *value, const struct msg_text *reason);
/* Returns the number of ops that quota_drop() adds: 0 if `record` is NULL. */
unsigned quota_drop_ops(const struct core *core, const struct quota_record *record);
/* Adds ops to the pending block that drop all entries of the record. */
void quota_drop(struct core *core, const struct quota_record *record);

/* ---- quota_compaction.c ---- */

bool quota_receipt_has_expired(const struct core *core,
                               const struct quota_record *receipt, uint64_t wall_ms);

#endif
