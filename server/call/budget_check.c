#include "server/call/budget_check.h"

#include <stdio.h>
#include <string.h>

#include "common/request/refusal.h"

/* The id makes a minute count once, however often the guard asks during it. A meter's id also
 * outlasts the replacement of a guard. */
static struct id minute_id(const struct time_left_args *args, const struct agi_env *env,
                           uint32_t minute)
{
    const bool has_meter = args->meter_count > 0;
    const struct agi_text call =
        has_meter ? args->meters[0].id : env->value[AGI_UNIQUEID];
    char prefix[64];

    snprintf(prefix, sizeof prefix, "fraud minute %u %.*s", (unsigned)minute,
             has_meter ? 0 : (int)env->value[AGI_THREADID].len,
             env->value[AGI_THREADID].at);
    return id_of_text(prefix, (uint8_t)strlen(prefix), call.at, call.len);
}

void budget_check_begin(struct budget_check *b, const struct time_left_args *args,
                        const struct agi_env *env, unsigned country)
{
    const uint32_t minute = fraud_budget_minute(args->elapsed_ms);

    if (args->fraud.phone.len == 0 || minute == 0)
        return;
    b->step = args->budget.has_max ? BUDGET_COUNT : BUDGET_READ_SETTINGS;
    b->query = &args->fraud;
    b->phone = (struct msg_text){args->fraud.phone.at, (uint8_t)args->fraud.phone.len};
    b->country = country;
    b->max = args->budget.max;
    b->minute_id = minute_id(args, env, minute);
}

struct internal_action budget_check_next(struct budget_check *b)
{
    if (b->step == BUDGET_READ_SETTINGS)
        return (struct internal_action){.expression =
                                            "${TALLY_FRAUD_MINUTES}|${TALLY_FRAUD_CAP}"};
    if (b->step == BUDGET_WARN) {
        b->step = BUDGET_DONE;
        fraud_lock_warning(b->warning, b->phone, LOCK_BY_MINUTES, b->max);
        return (struct internal_action){.warning = b->warning};
    }
    if (b->step == BUDGET_COUNT) {
        b->request = fraud_budget_count(b->phone, b->country, b->max);
        b->request.id = b->minute_id;
    } else {
        b->request = phone_lock_set(b->phone, b->country, LOCK_BY_MINUTES);
    }
    return (struct internal_action){.request = &b->request};
}

void budget_check_on_settings(struct budget_check *b, struct slice values)
{
    const size_t len = slice_find(values, "|");
    struct rules_plan plan = {0};

    (void)rules_setting_parse(
        RULES_FRAUD_CAP, slice_from(values, len + (len < values.len)), b->query, &plan);
    (void)rules_setting_parse(RULES_FRAUD_MINUTES, (struct slice){values.at, len},
                              b->query, &plan);
    b->max = plan.fraud_minutes.max;
    b->step = fraud_budget_applies(&plan) ? BUDGET_COUNT : BUDGET_DONE;
}

/* Only the maximum ends the call, and not a failure or a limit of the node. */
void budget_check_on_response(struct budget_check *b, const struct msg_response *response)
{
    struct msg_response unpacked = *response;

    refusal_unpack(VERB_COUNT, &unpacked);
    if (b->step == BUDGET_LOCK) {
        b->step = status_has_number(unpacked.status) ? BUDGET_WARN : BUDGET_DONE;
        return;
    }
    b->is_spent = unpacked.status == STATUS_DENIED &&
                  unpacked.refusal != REFUSAL_KEY_LIMIT &&
                  unpacked.refusal != REFUSAL_COUNTER_LIMIT;
    b->step = b->is_spent ? BUDGET_LOCK : BUDGET_DONE;
}
