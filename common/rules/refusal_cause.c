#include "common/rules/refusal_cause.h"

#include <assert.h>

static const char *const names[CAUSE_COUNT] = {
    [CAUSE_NONE] = "",
    [CAUSE_LOCKED] = "locked",
    [CAUSE_BARRED] = "barred",
    [CAUSE_FRAUD_CAP] = "fraud-cap",
    [CAUSE_NO_CALLS] = "no-calls",
    [CAUSE_NO_MINUTES] = "no-minutes",
    [CAUSE_NO_CREDIT] = "no-credit",
    [CAUSE_CALL_LIMIT] = "call-limit",
    [CAUSE_UNAVAILABLE] = "unavailable",
};

const char *refusal_cause_name(enum refusal_cause cause)
{
    assert(cause < CAUSE_COUNT);
    return names[cause];
}
