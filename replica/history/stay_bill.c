#include "replica/history/stay_bill.h"

#include <string.h>

#include "common/base/minmax.h"
#include "common/rules/quota_names.h"

struct stay_interval stay_interval_of(const struct stay *stay)
{
    return (struct stay_interval){stay->from_ms,
                                  stay->until_ms + (stay->until_ms != STAY_OPEN)};
}

/* ---- kinds of totals ---- */

const char *const stay_kind_names[STAY_KINDS] = {[STAY_KIND_USAGE] = "usage",
                                                 [STAY_KIND_TOP_UP] = "top-up",
                                                 [STAY_KIND_CREDIT] = "credit",
                                                 [STAY_KIND_DEBT] = "debt"};

enum stay_kind stay_kind_of(const char *quota, const char *period, bool has_max,
                            int64_t amount)
{
    const bool holds_payments =
        strcmp(period, "none") == 0 && (!has_max || strcmp(quota, PREPAID_QUOTA) == 0);

    if (amount < 0)
        return holds_payments ? STAY_KIND_CREDIT : STAY_KIND_TOP_UP;
    /* What an account in minutes owes is already in the minutes to bill. */
    return holds_payments && strcmp(quota, MINUTES_QUOTA) != 0 ? STAY_KIND_DEBT
                                                               : STAY_KIND_USAGE;
}

/* A check-out does not store the maximum. A stay without calls is judged by the current one. */
static bool is_capped(const struct stay_log *log, const struct stay *stay,
                      const struct stay_quota *quota)
{
    const uint64_t period = stay_log_period(quota);
    bool has_calls = false;

    for (size_t i = 0; i < log->events; i++) {
        const struct stay_event *e = &log->event[i];

        if (!e->is_call || e->period != period ||
            !stay_event_is_within(e, quota->name, stay_interval_of(stay)))
            continue;
        if (e->has_max)
            return true;
        has_calls = true;
    }
    return !has_calls && strcmp(quota->name, log->capped_quota) == 0;
}

static void classify_cleared(const struct stay_log *log, struct stay *stay)
{
    for (enum stay_total total = 0; total < STAY_TOTALS; total++) {
        const struct stay_quota quota = stay_total_quota(&stay->end.quota, total);

        if (stay->end.amount[total] != 0)
            stay->cleared_as[total] =
                stay_kind_of(quota.name, stay_quota_period(&quota),
                             is_capped(log, stay, &quota), stay->end.amount[total]);
    }
}

/* ---- sums ---- */

/* Selects a stay's counts in one quota and period. */
struct meter {
    const char *name;
    uint64_t period;
    struct stay_interval in;
};

static struct meter meter_of(const struct stay *stay, const struct stay_quota *quota)
{
    return (struct meter){quota->name, stay_log_period(quota), stay_interval_of(stay)};
}

/* A withdrawal is in two's complement, so that a faulty log cannot overflow a sum. */
static uint64_t amount_in(struct meter meter, const struct stay_event *e)
{
    return e->is_call && e->period == meter.period &&
                   stay_event_is_within(e, meter.name, meter.in)
               ? (uint64_t)e->amount
               : 0;
}

static int64_t sum_calls(const struct stay_log *log, struct meter meter)
{
    uint64_t sum = 0;

    for (size_t i = 0; i < log->events; i++)
        sum += amount_in(meter, &log->event[i]);
    return (int64_t)min_u64(sum, TOTAL_MAX);
}

/* A call may count in several periods. If the quota's own has no usage, the last call's is used. */
static struct meter usage_meter(const struct stay_log *log, const struct stay *stay,
                                const struct stay_quota *quota)
{
    struct meter meter = meter_of(stay, quota);
    const struct stay_event *last =
        stay_log_find(log, STAY_LAST_CALL, meter.name, meter.in);

    if (last != NULL && sum_calls(log, meter) == 0)
        meter.period = last->period;
    return meter;
}

/* ---- credit ---- */

struct usage {
    uint64_t minutes, credit;
};

static uint64_t excess(uint64_t a, uint64_t b)
{
    return a > b ? a - b : 0;
}

/* Returns the call's amounts, and adds up its counts in `counts`, including withdrawn ones. */
static struct usage usage_of(const struct stay_log *log, const struct stay_call *call,
                             struct meter minutes, struct meter credit,
                             struct usage *counts)
{
    struct usage sum = {0};

    for (size_t n = call->last_event; n != 0; n = log->event[n - 1].earlier_event) {
        const struct stay_event *e = &log->event[n - 1];
        const struct usage amount = {amount_in(minutes, e), amount_in(credit, e)};

        sum.minutes += amount.minutes;
        sum.credit += amount.credit;
        counts->minutes += (int64_t)amount.minutes > 0;
        counts->credit += (int64_t)amount.credit > 0;
    }
    return sum;
}

/* Returns the credit that certainly paid for none of the minutes.
 *
 * Invariant: credit pays for all minutes that may be of the same conversation, whatever the order
 * of its counts and whatever other quotas it uses. A call whose counts pair up is settled alone. Any
 * other may be one leg of a call through a Local channel, so those that overlap are settled as a
 * group. A count without an id may belong to any call. */
static uint64_t unmatched_credit(const struct stay_log *log, struct meter minutes,
                                 struct meter credit)
{
    struct usage group = {0};
    struct stay_span span = {0};
    uint64_t surplus = 0, minutes_without_id = 0;

    for (const struct stay_call *call = log->calls.list; call != NULL;
         call = call->next) {
        struct usage counts = {0};
        const struct usage own = usage_of(log, call, minutes, credit, &counts);

        if (*call->id == '\0') {
            minutes_without_id = own.minutes;
        } else if (counts.credit == counts.minutes) {
            surplus += excess(own.credit, own.minutes);
        } else if (stay_span_merge(&span, call->span)) {
            group.minutes += own.minutes;
            group.credit += own.credit;
        } else {
            surplus += excess(group.credit, group.minutes);
            group = own;
            span = call->span;
        }
    }
    return excess(surplus + excess(group.credit, group.minutes), minutes_without_id);
}

/* ---- accounts ---- */

int32_t stay_closing_balance(const struct stay *stay, const char *name)
{
    for (enum stay_total total = 0; total < STAY_TOTALS; total++) {
        const struct stay_quota quota = stay_total_quota(&stay->end.quota, total);

        if (quota.per == PER_NONE && strcmp(quota.name, name) == 0)
            return stay->end.amount[total];
    }
    return 0;
}

/* A total of minutes without a period or a maximum is an account: its corrections are payments, and
 * the guest owes its balance. Returns false if the stay has counted those minutes against a maximum. */
static bool read_account(const struct stay_log *log, const struct stay *stay,
                         int64_t *balance)
{
    const uint64_t no_period = stay_log_period(&(struct stay_quota){.per = PER_NONE});
    const int64_t stored = stay->until_ms == STAY_OPEN
                               ? log->minutes_balance
                               : stay_closing_balance(stay, MINUTES_QUOTA);
    uint64_t logged = 0;

    for (size_t i = 0; i < log->events; i++) {
        const struct stay_event *e = &log->event[i];
        const bool is_deletion = e->ends == STAY_AT_DELETION,
                   is_check_out = !e->is_call && e->time_ms == stay->until_ms;

        if (!stay_event_is_within(e, MINUTES_QUOTA, stay_interval_of(stay)) ||
            is_check_out || (e->period != no_period && !is_deletion))
            continue;
        if (e->is_call && e->has_max)
            return false;
        logged = is_deletion ? 0 : logged + (uint64_t)e->amount;
    }
    /* A stored balance includes payments that the log no longer has. */
    *balance = stored != 0 ? stored : (int64_t)logged;
    return true;
}

/* ---- the bill ---- */

void stay_add_up(const struct stay_log *log, struct stay *stay)
{
    const struct stay_quota own = stay_total_quota(&stay->end.quota, STAY_CREDIT),
                            billed_minutes =
                                stay_total_quota(&stay->end.quota, STAY_MINUTES),
                            account = stay_quota_of(MINUTES_QUOTA, "none");
    const struct meter minutes = usage_meter(log, stay, &billed_minutes);
    const int64_t charged = sum_calls(log, meter_of(stay, &account));
    int64_t balance = 0;
    const bool may_be_account = read_account(log, stay, &balance);
    uint64_t unmatched = 0;

    stay->minutes = sum_calls(log, minutes);
    stay->used = sum_calls(log, usage_meter(log, stay, &stay->end.quota));
    if (strcmp(stay->end.quota.name, MINUTES_QUOTA) == 0 && may_be_account &&
        balance < charged) {
        stay->credit = account;
        stay->prepaid = balance > 0 ? charged - balance : charged;
    } else {
        stay->credit = own.per == PER_NONE ? own : stay_quota_of(PREPAID_QUOTA, "none");
        stay->prepaid = sum_calls(log, meter_of(stay, &stay->credit));
        /* An account is settled as a whole, and not call by call. */
        if (!may_be_account || charged == 0)
            unmatched = unmatched_credit(log, minutes, meter_of(stay, &stay->credit));
    }
    stay->to_bill = (int64_t)excess((uint64_t)stay->minutes,
                                    excess((uint64_t)stay->prepaid, unmatched));
    classify_cleared(log, stay);
}
