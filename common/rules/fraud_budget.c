#include "common/rules/fraud_budget.h"

#include <inttypes.h>
#include <stdio.h>

struct msg_request fraud_budget_count(struct msg_text phone, unsigned country,
                                      int64_t max)
{
    struct msg_request request = phone_lock_read(phone, country);

    request.verb = VERB_COUNT;
    request.amount = 1;
    request.for_ms = 0;
    request.per = PER_DAY;
    request.max_kind = MAX_HARD;
    request.max = max;
    return request;
}

void fraud_lock_warning(char text[FRAUD_WARNING_SIZE], struct msg_text phone,
                        enum lock_bound bound, int64_t max)
{
    if (phone_lock_applies(phone))
        snprintf(
            text, FRAUD_WARNING_SIZE,
            "Tally: extension %.*s has exceeded TALLY_FRAUD_CAP and is locked after %" PRId64
            " %s",
            phone.len, phone.bytes, max,
            bound == LOCK_BY_MINUTES ? "minutes in one day - see TALLY_FRAUD_MINUTES"
                                     : "calls");
    else
        snprintf(text, FRAUD_WARNING_SIZE,
                 "Tally: " PHONE_NONE " has exceeded TALLY_FRAUD_CAP after %" PRId64
                 " minutes in one day and is refused on the capped routes until midnight",
                 max);
}
