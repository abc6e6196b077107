/* replica/phones/payment.h: Checks and describes a change of a phone's balance: a payment of credit,
 * a top-up of an allowance, or the take-back of either. No I/O. */
#ifndef REPLICA_PHONES_PAYMENT_H
#define REPLICA_PHONES_PAYMENT_H
#include "common/request/key.h"
#include "replica/phones/phone_facts.h"

enum { PAYMENT_TEXT_SIZE = KEY_ESCAPED_SIZE + 256 };

struct payment {
    const struct phone_scope *scope;
    const struct phone_facts *facts;
    struct stay_quota quota;
    int32_t amount; /* to add to the total, so it is positive for a take-back */
    /* The wall-clock time of the correction or the call that this one reverses, or 0. */
    uint64_t undoes_ms;
    bool is_forced;
};

struct payment_refusal {
    const char *type; /* for programs */
    /* The case in which to force the payment, as in "If it is new", or NULL if force does not help. */
    const char *force_if;
    char message[PAYMENT_TEXT_SIZE];
};

/* Returns false, and fills in *refusal, if the payment is probably a mistake. */
bool payment_check(const struct payment *p, struct payment_refusal *refusal);
/* Makes only the check for a debt, given the total before the payment. */
bool payment_check_debt(const struct payment *p, int64_t total,
                        struct payment_refusal *refusal);

/* Returns the phone's current total. */
int64_t payment_total(const struct payment *p);
/* Writes a clause such as "203 has 30 minutes of credit", and returns it. */
const char *payment_describe(const struct payment *p, int64_t total,
                             char text[PAYMENT_TEXT_SIZE]);

#endif
