/* server/call/budget_check.h: The part of a guard's request that counts the call's next minute
 * toward the fraud budget (common/rules/fraud_budget.h), and locks the phone if that is denied.
 * No I/O. */
#ifndef SERVER_CALL_BUDGET_CHECK_H
#define SERVER_CALL_BUDGET_CHECK_H
#include "common/rules/fraud_budget.h"
#include "server/call/internal_request.h"
#include "server/call/time_left_args.h"

struct budget_check {
    enum {
        BUDGET_DONE,
        BUDGET_READ_SETTINGS,
        BUDGET_COUNT,
        BUDGET_LOCK,
        BUDGET_WARN
    } step;
    bool is_spent; /* the result: the call must end */
    const struct rules_query *query;
    struct msg_text phone;
    unsigned country;
    int64_t max;
    struct id minute_id;
    struct msg_request request;
    char warning[FRAUD_WARNING_SIZE];
};

/* Fills in *b, which must be zero. It borrows *args. */
void budget_check_begin(struct budget_check *b, const struct time_left_args *args,
                        const struct agi_env *env, unsigned country);
/* Call these like the functions of an internal request, until the step is BUDGET_DONE. */
struct internal_action budget_check_next(struct budget_check *b);
void budget_check_on_settings(struct budget_check *b, struct slice values);
void budget_check_on_response(struct budget_check *b,
                              const struct msg_response *response);

#endif
