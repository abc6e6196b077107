#include "common/rules/phone_terms.h"

static phone_terms_handler *current_handler;

void phone_terms_set_handler(phone_terms_handler *handler)
{
    current_handler = handler;
}

static int64_t max_of(struct rules_allowance allowance, bool is_set)
{
    if (!is_set)
        return TERMS_UNKNOWN;
    return allowance.has_max ? allowance.max : TERMS_NO_MAX;
}

void phone_terms_report(struct msg_text phone, unsigned country,
                        const struct rules_plan *plan, const bool is_set[RULES_SETTINGS])
{
    const struct rules_allowance credit = {.has_max = plan->prepaid};
    const struct phone_terms terms = {
        .max = {[TERMS_CALLS] = max_of(plan->calls, is_set[RULES_MONTHLY_CALLS]),
                [TERMS_MINUTES] = max_of(plan->minutes, is_set[RULES_MONTHLY_MINUTES]),
                [TERMS_PREPAID] = max_of(credit, is_set[RULES_PREPAID])},
        .checks_locks = plan->checks_locks};

    if (current_handler != NULL)
        current_handler(phone, country, &terms);
}
