#include "replica/billing/stay_billed.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "common/base/minmax.h"
#include "common/rules/quota_names.h"
#include "common/text/decimal.h"
#include "replica/output/json_text.h"

/* Successive calls that had minutes to bill. */
struct run {
    uint64_t first_ms, last_ms;
    struct bill_part sum;
};

/* ---- writing ---- */

/* Returns false if the text is full. */
static bool append_run(char text[STAY_BILLED_SIZE], const struct run *run, bool is_priced)
{
    const struct money *money = &run->sum.charge.money;
    const size_t len = strlen(text), size = STAY_BILLED_SIZE - len;
    char charge[MONEY_TEXT_SIZE] = "";

    if (is_priced && charge_is_known(&run->sum.charge) && *money->currency != '\0')
        snprintf(charge, sizeof charge, ",%" PRIu64 ",%u,%.3s", money->units,
                 money->decimals, money->currency);
    return (size_t)snprintf(text + len, size, "%s%" PRIu64 ",%" PRIu64 ",%" PRId64 "%s",
                            len > 0 ? "+" : "", run->first_ms,
                            run->last_ms - run->first_ms, run->sum.to_bill,
                            charge) < size;
}

void stay_billed_format(const struct stay *stay, char text[STAY_BILLED_SIZE])
{
    const struct billed_calls *calls = &stay->routes.calls;
    const bool is_priced = stay->routes.is_priced;
    struct run earlier = {0}, last = {0};
    uint64_t month_ms = 0;

    for (size_t i = calls->count; i-- > 0;) {
        const struct billed_call *call = &calls->at[i];
        struct run *run = call->time_ms < month_ms ? &earlier : &last;

        if (call->to_bill == 0)
            continue;
        if (last.last_ms == 0)
            month_ms = calendar_start_ms(CALENDAR_MONTH, call->time_ms);
        run->first_ms = call->time_ms;
        run->last_ms = max_u64(run->last_ms, call->time_ms);
        bill_part_add(&run->sum, &(struct bill_part){.to_bill = call->to_bill,
                                                     .charge = call->charge});
    }
    /* Credit that belongs to no call cannot be divided between the months. */
    if (earlier.sum.to_bill != stay->to_bill - last.sum.to_bill) {
        last.first_ms = earlier.last_ms != 0 ? earlier.first_ms : last.first_ms;
        last.sum =
            (struct bill_part){.to_bill = stay->to_bill, .charge = stay->routes.charge};
        earlier = (struct run){0};
    }
    *text = '\0';
    if (strcmp(stay->credit.name, MINUTES_QUOTA) == 0 ||
        (earlier.last_ms != 0 && !append_run(text, &earlier, is_priced)) ||
        !append_run(text, &last, is_priced))
        *text = '\0';
}

/* ---- reading ---- */

/* Reads a number, and the comma after it, if any. */
static bool parse_number(const char **text, uint64_t max, uint64_t *number)
{
    const size_t len = strspn(*text, SLICE_DIGITS);
    const bool is_valid = decimal_parse(*text, len, max, number);

    *text += len + ((*text)[len] == ',');
    return is_valid;
}

/* Reads a run, and advances to the next one. */
static bool parse_run(const char **text, struct run *run)
{
    struct charge *charge = &run->sum.charge;
    uint64_t span_ms, minutes, decimals;

    *run = (struct run){0};
    if (!parse_number(text, PHONE_NOTE_NUMBER_MAX, &run->first_ms) ||
        !parse_number(text, PHONE_NOTE_NUMBER_MAX, &span_ms) ||
        !parse_number(text, TOTAL_MAX, &minutes))
        return false;
    run->last_ms = run->first_ms + span_ms;
    run->sum.to_bill = (int64_t)minutes;
    if (strcspn(*text, "+") == 0) {
        charge->unpriced = minutes;
    } else if (parse_number(text, UINT64_MAX, &charge->money.units) &&
               parse_number(text, MONEY_DECIMALS, &decimals) &&
               strcspn(*text, "+") == MONEY_CURRENCY_SIZE - 1) {
        charge->priced = minutes;
        charge->money.decimals = (uint8_t)decimals;
        memcpy(charge->money.currency, *text, MONEY_CURRENCY_SIZE - 1);
        *text += MONEY_CURRENCY_SIZE - 1;
    } else {
        return false;
    }
    *text += **text == '+';
    return true;
}

/* Returns false unless the note says what was billed for the calls in the range. */
static bool read_billed(const struct stay_note *end, struct stay_interval range,
                        struct bill_part *billed)
{
    struct run run;

    *billed = (struct bill_part){0};
    for (const char *text = end->billed; *text != '\0';) {
        if (!parse_run(&text, &run))
            return false;
        if (stay_interval_has(range, run.first_ms) &&
            stay_interval_has(range, run.last_ms))
            bill_part_add(billed, &run.sum);
        else if (run.last_ms > range.after_ms && run.first_ms < range.before_ms)
            return false;
    }
    return *end->billed != '\0' && stay_note_is_in_effect(end);
}

struct billed_check_out stay_billed_in(const struct stay_note *end,
                                       struct stay_interval range, struct bill_part now)
{
    struct billed_check_out result = {.at_ms = end->at_ms, .billed = now, .now = now};
    struct bill_part billed;

    if (!read_billed(end, range, &billed))
        return result;
    result.billed.to_bill = billed.to_bill;
    result.billed.minutes = (int64_t)min_u64(
        (uint64_t)now.minutes - (uint64_t)now.to_bill + (uint64_t)billed.to_bill,
        TOTAL_MAX);
    /* A route's first price also covers the minutes that were billed without one. */
    if (billed.charge.unpriced == 0 || billed.to_bill != now.to_bill)
        result.billed.charge = billed.charge;
    return result;
}

struct billed_check_out stay_billed_of(const struct stay *stay)
{
    return stay_billed_in(&stay->end, (struct stay_interval){0, UINT64_MAX},
                          (struct bill_part){.minutes = stay->minutes,
                                             .to_bill = stay->to_bill,
                                             .charge = stay->routes.charge});
}

json_t *stay_billed_attach(json_t *json, const struct stay *stay)
{
    const struct billed_check_out check_out = stay_billed_of(stay);

    if (*stay->end.billed != '\0' &&
        json_object_set_new(json, "billed",
                            bill_part_json(&check_out.billed, stay->routes.is_priced)) !=
            0) {
        json_decref(json);
        return NULL;
    }
    return json_attach_positive(json, "not_collected",
                                billed_check_out_not_collected(&check_out));
}
