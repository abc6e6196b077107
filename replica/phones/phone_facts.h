/* replica/phones/phone_facts.h: Collects what the node knows about one phone, which is a
 * key (of=) under any number of quotas and limits. No I/O. */
#ifndef REPLICA_PHONES_PHONE_FACTS_H
#define REPLICA_PHONES_PHONE_FACTS_H
#include "common/request/phone_lock.h"
#include "common/rules/phone_terms.h"
#include "replica/engine/core/core.h"
#include "replica/engine/core/quotas/quota_period.h"
#include "replica/phones/phone_store.h"
#include "replica/phones/refusal_table.h"

/* These bound the work of a request, during which calls wait. */
enum { PHONE_NAMES_MAX = 256, PHONE_BALANCES_MAX = 32, PHONE_CALLS_MAX = 64 };

/* The names under which phones are looked up. It is valid until the state changes. */
struct phone_scope {
    const struct core *core;
    unsigned country;
    /* Returns false for a name of which nothing may be revealed. */
    bool (*may_read)(const void *arg, const char *name);
    const void *arg;
    /* phone_scope_fill() sets the rest. */
    const char *quota[PHONE_NAMES_MAX], *limit[PHONE_NAMES_MAX];
    size_t quotas, limits;
};

/* The total of one quota and period. */
struct phone_balance {
    char name[NAME_MAX_BYTES + 1], period[QUOTA_PERIOD_SIZE];
    int64_t amount;
    bool has_max, is_prepaid;
    bool is_stored;             /* False if only the terms or a refusal show it. */
    int64_t max;                /* from the latest call; 0 for prepaid credit */
    uint64_t max_ms;            /* the wall-clock time of that request */
    uint64_t ends_ms;           /* 0 if the total never resets */
    enum refusal_cause refused; /* the cause of its latest refusal, or CAUSE_NONE */
};

struct phone_call {
    char name[NAME_MAX_BYTES + 1];    /* the quota that meters it, or its limit */
    char channel[TEXT_MAX_BYTES + 1]; /* "" if it is unknown */
    uint64_t since_ms; /* the time of the answer if `is_answered`, or else of its slot */
    bool is_answered;
};

struct phone_facts {
    char key[OF_MAX_BYTES + 1]; /* the canonical spelling */
    uint64_t
        removed_ms;     /* the time of its removal, if that is its last check-out; or 0 */
    uint64_t locked_ms; /* the time of the toll fraud lock, or 0 */
    enum lock_bound lock_bound;
    /* A note that may not be read is empty. So are the terms, unless one of them may be. */
    struct phone_setting manual_lock, allowance[ALLOWANCES];
    struct phone_terms terms;
    struct stay_note stay;
    char label[TEXT_MAX_BYTES + 1];
    bool has_credit_rule;       /* The rules keep the credit, which is then in minutes. */
    bool has_unlimited_minutes; /* The rules count its minutes without a maximum. */
    bool
        at_call_limit; /* A limit has refused a call, and the same calls still fill it. */
    struct phone_balance balance[PHONE_BALANCES_MAX];
    struct phone_call call[PHONE_CALLS_MAX];
    struct recent_refusal refusal[REFUSAL_TABLE_PER_PHONE]; /* newest first */
    size_t balances, calls, refusals;
    uint64_t refusals_since_ms;
};

/* Lists the readable quotas that have keys, and the readable limits in use. */
void phone_scope_fill(struct phone_scope *scope);

/* Returns an empty text if the phone has no label, or if the labels may not be read. */
struct msg_text phone_scope_label(const struct phone_scope *scope, struct msg_text phone);

/* `phone` is a valid, nonempty key in any spelling. */
void phone_facts_read(const struct phone_scope *scope, struct msg_text phone,
                      struct phone_facts *facts);
/* Reads all but the calls in progress, which take the longest to find. */
void phone_facts_read_totals(const struct phone_scope *scope, struct msg_text phone,
                             struct phone_facts *facts);

/* Returns the balance that caused the refusal, or NULL. */
const struct phone_balance *phone_facts_balance_of(const struct phone_facts *facts,
                                                   const struct recent_refusal *refusal);

/* Returns the first balance of a quota, or NULL. A `period` of NULL matches any. */
const struct phone_balance *phone_facts_find(const struct phone_facts *facts,
                                             const char *name, const char *period);
/* Returns true if the phone has unspent credit in the quota `prepaid`. */
bool phone_has_credit(const struct phone_facts *facts);
bool phone_is_locked(const struct phone_facts *facts);
/* Returns true if the phone has more than a label, and than settings, which apply to its name in
 * any case. */
bool phone_has_own_facts(const struct phone_facts *facts);
/* Returns true if the facts show a call. A payment, a top-up or a check-out is none. */
bool phone_has_called(const struct phone_facts *facts);

/* Returns true for a limit by which the outbound rules track the calls of each phone. */
bool phone_limit_is_internal(const struct core_limit *limit);

#endif
