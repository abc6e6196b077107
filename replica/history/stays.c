#include "replica/history/stays.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "common/base/minmax.h"
#include "common/rules/quota_names.h"
#include "replica/output/out.h"

/* The times strictly between these two. */
struct interval {
    uint64_t after_ms, before_ms;
};

static bool is_within(const struct stay_event *e, const char *name, struct interval in)
{
    return e->time_ms > in.after_ms && e->time_ms < in.before_ms &&
           strcmp(e->name, name) == 0;
}

/* ---- stays without a note ---- */

enum wanted { LAST_END, FIRST_END, LAST_CALL };

/* Returns NULL if there is no such event. */
static const struct stay_event *find(const struct stay_log *log, enum wanted wanted,
                                     const char *name, struct interval in)
{
    const struct stay_event *found = NULL;

    for (size_t i = 0; i < log->events; i++) {
        const struct stay_event *e = &log->event[i];

        if ((wanted == LAST_CALL ? e->is_call : e->ends != STAY_AT_LOG) &&
            is_within(e, name, in) &&
            (found == NULL || (e->time_ms < found->time_ms) == (wanted == FIRST_END)))
            found = e;
    }
    return found;
}

/* A prepaid guest's calls also count as minutes, so the check-out after them ends the stay in both
 * quotas. A later reset of credit, as after a mistaken top-up, does not. */
static const struct stay_event *find_end_of_prepaid_guest(const struct stay_log *log,
                                                          struct interval in)
{
    const struct stay_event *call = find(log, LAST_CALL, PREPAID_QUOTA, in);

    return call != NULL ? find(log, FIRST_END, PREPAID_QUOTA,
                               (struct interval){call->time_ms - 1, in.before_ms})
                        : NULL;
}

/* The room may have had guests who were billed by minutes. A reset of those during the calls of
 * this guest ends nothing. */
static const struct stay_event *find_end_of_billed_guest(const struct stay_log *log,
                                                         const char *quota,
                                                         struct interval in)
{
    const struct stay_event *end;

    while ((end = find(log, LAST_END, MINUTES_QUOTA, in)) != NULL) {
        in.before_ms = end->time_ms;
        if (end->ends == STAY_AT_CHECK_OUT || find(log, LAST_CALL, quota, in) == NULL)
            break;
    }
    return end;
}

static const struct stay_event *find_released_end(const struct stay_log *log,
                                                  const char *quota, struct interval in)
{
    const struct stay_event *end = find(log, LAST_END, quota, in), *later;

    if (end != NULL)
        in.after_ms = end->time_ms;
    later = strcmp(quota, MINUTES_QUOTA) == 0 ? find_end_of_prepaid_guest(log, in)
                                              : find_end_of_billed_guest(log, quota, in);
    return later != NULL ? later : end;
}

/* Searches the time in which the phone had no note: from its deletion, if any, to the next one. */
static void find_start(const struct stay_log *log, struct stay *stay)
{
    struct interval in = {0, stay->until_ms};
    const struct stay_event *end;

    for (size_t i = 0; i < log->notes; i++)
        if (log->note[i].state == STAY_NONE && log->note[i].at_ms < stay->until_ms &&
            log->note[i].from_ms < stay->until_ms) {
            in.after_ms = log->note[i].at_ms;
            stay->from_ms = log->note[i].from_ms;
        }
    for (size_t i = 0; i < log->notes; i++)
        if (log->note[i].at_ms > in.after_ms)
            in.before_ms = min_u64(in.before_ms, log->note[i].at_ms);
    if (stay->from_ms == 0)
        in.after_ms = 0;
    end = find_released_end(log, stay->end.quota.name, in);
    stay->follows_note = end == NULL && stay->from_ms != 0;
    if (end != NULL) {
        stay->from_ms = end->time_ms;
        stay->began = end->ends;
    }
}

/* ---- sums ---- */

static struct interval interval_of(const struct stay *stay)
{
    return (struct interval){stay->from_ms,
                             stay->until_ms + (stay->until_ms != STAY_OPEN)};
}

/* A call may count in several periods. If it has none in the quota's own, another one is used,
 * except for credit. */
static int64_t sum_calls(const struct stay_log *log, const struct stay *stay,
                         struct stay_quota quota, bool is_credit)
{
    const struct interval in = interval_of(stay);
    const struct stay_event *last = find(log, LAST_CALL, quota.name, in);
    const uint64_t period = stay_log_period(&quota);
    uint64_t own = 0, other = 0;

    for (size_t i = 0; last != NULL && i < log->events; i++) {
        const struct stay_event *e = &log->event[i];

        if (!e->is_call || !is_within(e, quota.name, in))
            continue;
        own += e->period == period ? (uint64_t)e->amount : 0;
        other += e->period == last->period ? (uint64_t)e->amount : 0;
    }
    return (int64_t)min_u64(own != 0 || is_credit ? own : other, TOTAL_MAX);
}

/* Returns what the check-out has cleared in the quota's total without a period. */
static int32_t closing_balance(const struct stay *stay, const char *name)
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
                               : closing_balance(stay, MINUTES_QUOTA);
    uint64_t logged = 0;

    for (size_t i = 0; i < log->events; i++) {
        const struct stay_event *e = &log->event[i];
        const bool is_deletion = e->ends == STAY_AT_DELETION,
                   is_check_out = !e->is_call && e->time_ms == stay->until_ms;

        if (!is_within(e, MINUTES_QUOTA, interval_of(stay)) || is_check_out ||
            (e->period != no_period && !is_deletion))
            continue;
        if (e->is_call && e->has_max)
            return false;
        logged = is_deletion ? 0 : logged + (uint64_t)e->amount;
    }
    /* A stored balance includes payments that the log no longer has. */
    *balance = stored != 0 ? stored : (int64_t)logged;
    return true;
}

static void add_up(const struct stay_log *log, struct stay *stay)
{
    const struct stay_quota own = stay_total_quota(&stay->end.quota, STAY_CREDIT),
                            account = stay_quota_of(MINUTES_QUOTA, "none");
    const int64_t charged = sum_calls(log, stay, account, true);
    int64_t balance;

    stay->minutes =
        sum_calls(log, stay, stay_total_quota(&stay->end.quota, STAY_MINUTES), false);
    stay->used = sum_calls(log, stay, stay->end.quota, false);
    if (strcmp(stay->end.quota.name, MINUTES_QUOTA) == 0 &&
        read_account(log, stay, &balance) && balance < charged) {
        stay->credit = account;
        stay->prepaid = balance > 0 ? charged - balance : charged;
    } else {
        stay->credit = own.per == PER_NONE ? own : stay_quota_of(PREPAID_QUOTA, "none");
        stay->prepaid = sum_calls(log, stay, stay->credit, true);
    }
}

/* ---- check-outs without a note, after one with a note ---- */

static bool is_on_bill(const struct stay_event *e, const struct stay *stay)
{
    const struct interval in = interval_of(stay);

    return is_within(e, MINUTES_QUOTA, in) || is_within(e, PREPAID_QUOTA, in) ||
           is_within(e, stay->end.quota.name, in);
}

/* Version 0.6.0 checks out with a correction whose reason is "check-out", or with a deletion. A reset
 * can send the same requests, so they end no stay once the phone has a note. The user has to
 * decide, unless no call precedes them. */
static void find_possible_check_out(const struct stay_log *log, struct stay *stay)
{
    uint64_t first_note_ms = stay->follows_note ? stay->from_ms : UINT64_MAX,
             first_call_ms = UINT64_MAX;
    struct stay rest = *stay;

    for (size_t i = 0; i < log->notes; i++)
        first_note_ms = min_u64(first_note_ms, log->note[i].at_ms);
    for (size_t i = 0; i < log->events; i++) {
        const struct stay_event *e = &log->event[i];

        if (!is_on_bill(e, stay) || e->time_ms == stay->until_ms)
            continue;
        if (e->is_call)
            first_call_ms = min_u64(first_call_ms, e->time_ms);
        else if (e->ends == STAY_AT_CHECK_OUT || e->ends == STAY_AT_DELETION)
            rest.from_ms = max_u64(rest.from_ms, e->time_ms);
    }
    if (rest.from_ms < max_u64(first_note_ms, first_call_ms))
        return;
    add_up(log, &rest);
    stay->cleared_ms = rest.from_ms;
    stay->to_bill_since_cleared = stay_minutes_to_bill(&rest);
}

const char *stay_warning(const struct stay *stay, bool with_minutes,
                         char text[STAY_WARNING_SIZE])
{
    char time[CTL_TIME_SIZE];
    int len;

    if (stay->cleared_ms == 0)
        return NULL;
    ctl_format_clock(stay->cleared_ms, time);
    len = snprintf(text, STAY_WARNING_SIZE,
                   "A total was cleared on %.19s, which did not end this stay. "
                   "If a guest left then, the earlier calls do not belong on this bill.",
                   time);
    if (with_minutes && stay_minutes_to_bill(stay) > 0)
        snprintf(text + len, (size_t)(STAY_WARNING_SIZE - len),
                 " Minutes to bill since then: %" PRId64 " of %" PRId64 ".",
                 stay->to_bill_since_cleared, stay_minutes_to_bill(stay));
    return text;
}

/* ---- the chain ---- */

static struct stay complete(const struct stay_log *log, struct stay stay)
{
    stay.follows_note = stay.from_ms != 0;
    if (!stay.follows_note)
        find_start(log, &stay);
    if (stay.follows_note)
        stay.began = STAY_AT_CHECK_OUT;
    add_up(log, &stay);
    find_possible_check_out(log, &stay);
    return stay;
}

struct stay stay_open(const struct stay_log *log, const struct stay_note *stored,
                      const struct stay_quota *billed)
{
    return complete(log, (struct stay){.from_ms = stay_note_open_ms(stored),
                                       .until_ms = STAY_OPEN,
                                       .end.quota = *billed});
}

bool stay_previous(const struct stay_log *log, struct stay *stay)
{
    struct stay previous = {.until_ms = stay->from_ms, .end.quota = stay->end.quota};

    for (size_t i = 0; stay->follows_note && i < log->notes; i++)
        if (log->note[i].at_ms == stay->from_ms && stay_note_is_in_effect(&log->note[i]))
            previous.end = log->note[i];
    if (stay->from_ms == 0 || (stay->follows_note && previous.end.state == STAY_NONE))
        return false;
    previous.from_ms = previous.end.from_ms;
    *stay = complete(log, previous);
    return true;
}

int64_t stay_minutes_to_bill(const struct stay *stay)
{
    return stay->minutes > stay->prepaid ? stay->minutes - stay->prepaid : 0;
}

/* ---- JSON ---- */

static bool sees(struct stay_viewer viewer, const char *quota)
{
    return viewer.may_see == NULL || viewer.may_see(viewer.arg, quota);
}

static json_t *number_if(bool is_known, int64_t number)
{
    return is_known ? json_integer(number) : json_null();
}

json_t *stay_cleared_json(const struct stay_note *note, struct stay_viewer viewer)
{
    json_t *cleared = json_object();

    for (enum stay_total total = 0; total < STAY_TOTALS; total++) {
        const struct stay_quota quota = stay_total_quota(&note->quota, total);

        if (note->amount[total] != 0 && sees(viewer, quota.name) &&
            json_object_set_new(cleared, quota.name, json_integer(note->amount[total])) !=
                0) {
            json_decref(cleared);
            return NULL;
        }
    }
    return cleared;
}

json_t *stay_json(const struct stay *stay, struct stay_viewer viewer)
{
    static const char *const starts[] = {[STAY_AT_LOG] = "log",
                                         [STAY_AT_CHECK_OUT] = "check-out",
                                         [STAY_AT_RESET] = "reset",
                                         [STAY_AT_DELETION] = "deletion"};
    static const char refusal[] =
        "The stay has minutes to bill, which this token may not see. It needs read and history on " MINUTES_QUOTA
        " in tally.conf.";
    const bool is_open = stay->until_ms == STAY_OPEN,
               sees_minutes = sees(viewer, MINUTES_QUOTA),
               sees_credit = sees(viewer, stay->credit.name),
               sees_billed = sees(viewer, stay->end.quota.name);
    char warning[STAY_WARNING_SIZE];

    return json_pack(
        "{s:o, s:o, s:o, s:s?, s:s, s:s, s:o, s:o, s:o, s:o, s:o, s:b, s:s, s:o, s:s*, s:s*}",
        "id", is_open ? json_string("this") : json_sprintf("%" PRIu64, stay->until_ms),
        "from_ms", number_if(stay->from_ms != 0, (int64_t)stay->from_ms), "until_ms",
        number_if(!is_open, (int64_t)stay->until_ms), "by",
        stay->end.state != STAY_NONE ? stay->end.by : NULL, "quota", stay->end.quota.name,
        "began", starts[stay->began], "minutes", number_if(sees_minutes, stay->minutes),
        "prepaid", number_if(sees_credit, stay->prepaid), "to_bill",
        number_if(sees_minutes, stay_minutes_to_bill(stay)), "used",
        number_if(sees_billed, stay->used), "cleared",
        stay_cleared_json(&stay->end, viewer), "incomplete", stay->is_incomplete,
        "credit_quota", stay->credit.name, "closing_balance",
        number_if(sees_credit && stay->end.state != STAY_NONE,
                  closing_balance(stay, stay->credit.name)),
        "warning",
        sees_minutes || sees_credit || sees_billed
            ? stay_warning(stay, sees_minutes, warning)
            : NULL,
        "refusal", !sees_minutes && stay_minutes_to_bill(stay) > 0 ? refusal : NULL);
}
