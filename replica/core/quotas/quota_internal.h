/* replica/core/quotas/quota_internal.h: Shared by the files that implement quotas.h.
 *   quotas.c            requests and responses
 *   quota_totals.c      which records count towards the total of a period at a given time
 *   quota_compaction.c  writes and drops records; merges counts whose ids have expired
 *   quota_listing.c     listings and statistics */
#ifndef REPLICA_CORE_QUOTAS_QUOTA_INTERNAL_H
#define REPLICA_CORE_QUOTAS_QUOTA_INTERNAL_H
#include "replica/core/quotas/quota_index.h"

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

struct quota_total {
    int64_t amount, max;
    uint64_t ends_ms; /* when the first of its windows ends; 0 if none does */
    bool exists;      /* it has a window */
};
struct quota_total quota_total(const struct quota *quota, uint64_t period,
                               uint64_t wall_ms);

/* Returns the record of request `id` in `period`, or NULL. */
struct quota_record *quota_find_count(const struct quota *quota, const struct id *id,
                                      uint64_t period);
/* Returns the period in which a request with for= counts. That is the period of an open
 * window if for= is a countdown: the time left until a deadline, such as midnight, at which
 * that window ends. */
uint64_t quota_resolve_duration(const struct core *core, const struct quota *quota,
                                const struct msg_request *request);

struct quota_periods {
    uint64_t latest; /* the period counted last; QUOTA_LEGACY if none is known */
    bool several;
};
/* Examines the periods in which the quota has a total. */
struct quota_periods quota_periods(const struct quota *quota, uint64_t wall_ms);
/* Returns true if the quota has a total in any period. */
bool quota_is_live(const struct quota *quota, uint64_t wall_ms);
/* Returns the time from which all of the quota's totals are stale (struct quota_value):
 * UINT64_MAX if one never will be, and 0 if it has none. */
uint64_t quota_stale_s(const struct quota *quota, uint64_t wall_ms);
/* Returns true if the quota was counted after the counter of the same name. */
bool quota_shadows_counter(const struct core *core, const struct quota *quota);

/* ---- quota_compaction.c ---- */

/* Adds an op to the pending block that puts `value` under `key`. *entry supplies the rank
 * and the expiry time. `reason` may be NULL. */
void quota_put(struct core *core, const struct quota_key *key, struct entry entry,
               const struct quota_value *value, const struct msg_text *reason);
/* Returns the number of ops that quota_drop() adds: 0 if `record` is NULL. */
unsigned quota_drop_ops(const struct core *core, const struct quota_record *record);
/* Adds ops to the pending block that drop all entries of the record. */
void quota_drop(struct core *core, const struct quota_record *record);

#endif
