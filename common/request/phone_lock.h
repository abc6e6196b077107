/* common/request/phone_lock.h: How a phone's toll fraud lock is stored. No I/O.
 *
 * The quota `toll-fraud` counts each phone's calls toward the fraud cap, and its minutes with
 * per=day. The lock is another total of that quota, with the period for=3650d, so one reset lifts
 * the lock and clears what caused it. Stored locks have this form, so it cannot change. */
#ifndef COMMON_REQUEST_PHONE_LOCK_H
#define COMMON_REQUEST_PHONE_LOCK_H
#include "common/request/msg.h"

#define PHONE_LOCK_QUOTA    "toll-fraud"
#define PHONE_LOCK_DURATION "3650d"
#define PHONE_LOCK_PERIOD   "for=" PHONE_LOCK_DURATION /* as listings show it */
/* The key that all calls without a phone share. */
#define PHONE_NONE          "no-phone"

/* The amount of a lock says which bound the phone has passed. Two nodes may both set a lock, so
 * the values are far apart. PHONE_NONE gets LOCK_BY_MINUTES too, as an alert that refuses nothing. */
enum lock_bound { LOCK_BY_CALLS = 1, LOCK_BY_MINUTES = 1000 };

static inline enum lock_bound phone_lock_bound(int64_t amount)
{
    return amount >= LOCK_BY_MINUTES ? LOCK_BY_MINUTES : LOCK_BY_CALLS;
}

static inline const char *lock_bound_name(enum lock_bound bound)
{
    return bound == LOCK_BY_MINUTES ? "minutes" : "calls";
}

/* Returns false for PHONE_NONE and for an empty name, which are never locked. */
bool phone_lock_applies(struct msg_text phone);

/* These return the requests that read and set the lock. A request borrows the bytes
 * of `phone`, which must pass key_check(), and has no id yet. `country` is the node's
 * calling code, or 0. Setting a lock that exists is DENIED and keeps its time. */
struct msg_request phone_lock_read(struct msg_text phone, unsigned country);
struct msg_request phone_lock_set(struct msg_text phone, unsigned country,
                                  enum lock_bound bound);

/* Returns true if the response to phone_lock_read() shows a lock. A failed read does not. */
bool phone_lock_is_set(const struct msg_response *response);

/* Returns true if the count or get refers to a lock, and not to another total. */
bool phone_lock_is_request(const struct msg_request *request);

/* Takes a listed total of PHONE_LOCK_QUOTA, with a period such as "for=1h". Returns the
 * wall-clock time at which the phone was locked, or 0 if the total is not a lock. For
 * PHONE_NONE, it is the time of the alert. */
uint64_t phone_lock_since_ms(struct msg_text phone, struct msg_text period,
                             int64_t amount, uint64_t ends_ms);

#endif
