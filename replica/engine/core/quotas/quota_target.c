/* replica/engine/core/quotas/quota_target.c: Chooses the key and period that a request refers to,
 * and the time at which a count in that period ends. */
#include "replica/engine/core/quotas/quota_internal.h"

#include <ctype.h>
#include <string.h>

#include "common/base/minmax.h"
#include "common/conf/value.h"
#include "common/request/warning.h"
#include "replica/engine/core/internal.h"

uint64_t quota_named_period(const struct msg_request *request)
{
    if (request->per >= PER_HOUR && request->per <= PER_MONTH)
        return QUOTA_CALENDAR + (uint64_t)(request->per - PER_HOUR);
    return request->for_ms > 0 ? QUOTA_DURATION + request->for_ms : QUOTA_ENDLESS;
}

/* Returns true if the request leaves it to the node to choose the period. */
static bool takes_any_period(const struct msg_request *request)
{
    return request->per == PER_ANY || request->per == PER_LATEST;
}

/* Returns the period in which the name was counted last, for a key that has no total. */
static uint64_t period_of_name(const struct quota_index *index,
                               const struct msg_request *request)
{
    const struct quota_name *name =
        quota_index_find_name(index, request->name, request->name_len);

    return name != NULL && name->period != QUOTA_LEGACY ? name->period : QUOTA_ENDLESS;
}

struct quota_target quota_target_of(const struct core *core,
                                    const struct msg_request *request)
{
    struct quota_target t = {.index = quotas_index(core),
                             .key = quota_key_of(request, &request->id)};
    struct quota_choice choice = {.period = quota_named_period(request)};

    t.quota = quota_index_find(t.index, t.key.bytes, t.key.prefix_len);
    if (takes_any_period(request) && quota_is_live(t.quota, core_wall(core)))
        choice = quota_latest_period(t.quota, core_wall(core));
    else if (takes_any_period(request))
        choice.period = period_of_name(t.index, request);
    else if (choice.period >= QUOTA_DURATION && !request->rolling)
        choice = quota_resolve_duration(t.quota, request, core_wall(core));
    t.period = choice.period;
    t.ambiguous = choice.ambiguous;
    return t;
}

bool quota_is_ambiguous_correction(const struct quota_target *t,
                                   const struct msg_request *request)
{
    return request->per == PER_ANY && t->ambiguous;
}

void quota_warn_of_period(const struct quota_target *t, const struct msg_request *request)
{
    char duration[VALUE_NUMBER_SIZE];

    if (!t->ambiguous || request->per == PER_ANY)
        return;
    if (takes_any_period(request)) {
        warning_report(
            WARNING_AMBIGUOUS, request->name, request->name_len,
            "the quota has several periods, and get read the one that was counted last: add the period, such as per=day, or use a second name");
        return;
    }
    value_number_format(request->for_ms, value_period, duration);
    warning_report(
        WARNING_AMBIGUOUS, request->name, request->name_len,
        "for=%s may be a countdown or a fixed period, and %s: write a countdown as per=day (or hour, week, month), or give a fixed period a second name",
        duration,
        t->period == quota_named_period(request)
            ? "got its own total"
            : "shared the total of another duration");
}

struct quota_record *quota_target_record(struct quota_target *t,
                                         const struct msg_request *request)
{
    const uint64_t salt = request->verb == VERB_FORGET ? QUOTA_RESET
                          : request->per == PER_ANY    ? QUOTA_LEGACY
                                                       : t->period;
    struct quota_record *record = quota_find_count(t->quota, &request->id, salt);

    if (record != NULL)
        quota_key_set_id(&t->key, record->id);
    else
        quota_key_set_id(&t->key, quota_derive_id(&request->id, salt));
    return record;
}

/* ---- the end of a count ---- */

uint64_t quota_expiry_of(const struct core *core, const struct quota_target *t,
                         const struct msg_request *request, uint64_t open_ms)
{
    const struct calendar *calendar = &t->index->calendar;

    if (t->period >= QUOTA_DURATION) {
        const uint64_t at_ms = call_report_count_ms(request, core_wall(core)),
                       ends_ms = at_ms + t->period - QUOTA_DURATION;

        if (request->rolling)
            return quota_rolling_expiry(at_ms, t->period - QUOTA_DURATION);
        return open_ms == 0 ? ends_ms : min_u64(open_ms, ends_ms);
    }
    if (t->period - QUOTA_CALENDAR < CALENDAR_UNITS)
        return calendar->ends_ms[t->period - QUOTA_CALENDAR];
    return request->per == PER_ANY ? open_ms : 0;
}

/* Returns the unit of the current date that the name contains, as in calls-2026-12 or
 * calls-20261224, or CALENDAR_UNITS if it contains none. */
static enum calendar_unit find_date(const struct calendar *calendar,
                                    const struct msg_request *request)
{
    enum { MONTH_LEN = sizeof "YYYYMM" - 1 };
    char name[NAME_MAX_BYTES];
    bool follows_digit[NAME_MAX_BYTES];
    size_t len = 0;

    if (calendar->date[0] == '\0')
        return CALENDAR_UNITS;
    for (size_t i = 0; i < request->name_len; i++)
        if (strchr("-_./", request->name[i]) == NULL) {
            follows_digit[len] = i > 0 && isdigit((unsigned char)request->name[i - 1]);
            name[len++] = request->name[i];
        }
    if (memmem(name, len, calendar->date, strlen(calendar->date)) != NULL)
        return CALENDAR_DAY;
    /* The six digits of a month occur by chance inside phone and account numbers. */
    for (size_t i = 0; i + MONTH_LEN <= len; i++)
        if (!follows_digit[i] && memcmp(name + i, calendar->date, MONTH_LEN) == 0)
            return CALENDAR_MONTH;
    return CALENDAR_UNITS;
}

uint64_t quota_stale_time_of(const struct core *core, const struct quota_target *t,
                             const struct msg_request *request)
{
    const struct calendar *calendar = &t->index->calendar;
    enum calendar_unit unit =
        request->per == PER_DATED_DAY ? CALENDAR_DAY : CALENDAR_MONTH;

    if (request->per == PER_ANY && quota_is_live(t->quota, core_wall(core))) {
        const uint64_t stale_s = quota_stale_s(t->quota, core_wall(core));

        return stale_s != UINT64_MAX ? stale_s : 0;
    }
    if (request->per != PER_DATED_DAY && request->per != PER_DATED_MONTH)
        unit = find_date(calendar, request);
    return unit != CALENDAR_UNITS ? calendar->next_ends_ms[unit] / 1000 : 0;
}
