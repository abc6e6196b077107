/* common/rules/cutoff.h: Computes how long a running call may last, and when its guard asks
 * again. No I/O, no clock. All times are in milliseconds after the call's answer.
 *
 * A call is billed in started units, which are minutes or seconds. Each call keeps the units
 * that it has started. The rest of a cap goes to the calls in the order in which they will
 * reach their next units, so none is cut off while a unit is unclaimed. */
#ifndef COMMON_RULES_CUTOFF_H
#define COMMON_RULES_CUTOFF_H
#include <stdbool.h>
#include <stdint.h>

enum {
    /* The duration of a call that nothing limits: 23 days. No time here is greater. */
    CUTOFF_NEVER_MS = 2000000000,
    /* A call is cut off this much early, so that the carrier starts no further unit.
     * extensions_tally.conf repeats this number for a call's first deadline. */
    CUTOFF_MARGIN_MS = 500,
    CUTOFF_INTERVAL_MS = 30 * 1000, /* between a guard's regular requests */
    CUTOFF_LEAD_MS = 3000,          /* from its last request to the end of a unit */
};

struct cutoff_call {
    uint32_t elapsed_ms;
    uint8_t unit_s; /* at least 1 */
};

/* The other calls that run on the same cap. */
struct cutoff_others {
    uint32_t calls;
    uint32_t ahead; /* those that reach their next unit first */
    int64_t units;  /* that all of them have started */
};

int64_t cutoff_started_units(struct cutoff_call call);

/* Adds `other` to the calls that share a cap with `own`. Of two calls that reach their next
 * unit at the same time, exactly one must win the tie. */
void cutoff_add_other(struct cutoff_others *others, struct cutoff_call own,
                      struct cutoff_call other, bool other_wins_tie);

/* What the guard is told. */
struct cutoff {
    uint32_t allowed_ms; /* the duration that the call may be billed for */
    uint32_t next_ms;    /* the time of the guard's next request */
};

/* Returns the cut-off of a call without limits. The next two functions shorten it. */
struct cutoff cutoff_unlimited(uint32_t elapsed_ms);
void cutoff_apply_duration(struct cutoff *cutoff, uint64_t duration_ms);
/* `total` is what finished calls have used. It and `max` are in units, within TOTAL_MAX. */
void cutoff_apply_cap(struct cutoff *cutoff, struct cutoff_call call, int64_t max,
                      int64_t total, const struct cutoff_others *others);

/* Returns the time at which the guard ends the call. */
uint32_t cutoff_deadline_ms(const struct cutoff *cutoff);

#endif
