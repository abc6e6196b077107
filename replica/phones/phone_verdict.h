/* replica/phones/phone_verdict.h: Says in one sentence whether anything stops a phone's
 * calls, and explains its refusals. No I/O.
 *
 * The settings are in Asterisk, so the node knows only the maximum of the latest request,
 * and the unit only of the quotas that the outbound rules name. A verdict therefore says
 * what is left, and never that the phone can call. */
#ifndef REPLICA_PHONES_PHONE_VERDICT_H
#define REPLICA_PHONES_PHONE_VERDICT_H
#include "replica/phones/phone_facts.h"

enum { PHONE_SENTENCE_SIZE = 192 };

struct phone_verdict {
    /* The name of the cause that stops the phone, or else "ok", or "unknown" if there are
     * no facts. */
    const char *state;
    char summary[PHONE_SENTENCE_SIZE]; /* with times in the local time zone */
    /* The time that the summary names, or 0, and the offsets between which it does. */
    uint64_t time_ms;
    size_t time_start, time_end;
    const struct phone_balance *top_up; /* the balance that a top-up is for, or NULL */
};

struct phone_verdict phone_verdict_of(const struct phone_facts *facts, uint64_t now_ms);

/* Returns true if the node knows nothing about the phone. */
bool phone_is_unknown(const struct phone_facts *facts);
/* Returns true if the phone would be unknown without its label. */
bool phone_has_only_label(const struct phone_facts *facts);
/* Returns what is left of a balance that has a maximum. It is negative if overdrawn. */
int64_t phone_balance_left(const struct phone_balance *balance);
/* Returns true if the lock or the balance that caused the refusal would do so again. */
bool phone_refusal_is_current(const struct phone_facts *facts,
                              const struct recent_refusal *refusal);
/* Explains the cause, without the dialed number or the list's entry. Returns `text`. */
const char *phone_refusal_explain(const struct recent_refusal *refusal,
                                  char text[PHONE_SENTENCE_SIZE]);

#endif
