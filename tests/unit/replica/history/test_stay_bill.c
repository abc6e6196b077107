/* tests/unit/replica/history/test_stay_bill.c: The bill of a stay, for tables of events. */
#include <criterion/criterion.h>
#include <inttypes.h>
#include <string.h>

#include "replica/history/stays.h"

enum { CHECK_OUT_MS = 9000000, ROWS_MAX = 6 };

/* A negative amount withdraws the count that has the same time. */
struct row {
    uint64_t time_ms;
    const char *name, *per;
    int64_t amount;
    const char *details; /* as in call-details= */
    int64_t max;
};

#define MINUTES(ms, amount, details)               \
    {                                              \
        ms, "minutes", "month", amount, details, 0 \
    }
#define CREDIT(ms, amount, details)               \
    {                                             \
        ms, "prepaid", "none", amount, details, 0 \
    }
#define NEW_TERMS(ms)                     \
    {                                     \
        ms, "TALLY_terms", NULL, 0, "", 0 \
    }
#define LONG_ID     "pbx1.front-desk.hotel.example.org-1798800000."
#define LONG_NUMBER "0049305550100123456789012345678901234567"

static void add_row(struct stay_log *log, const struct row *row)
{
    char tag[TAG_MAX_BYTES];
    const uint8_t tag_len = call_details_to_tag(row->details, strlen(row->details), tag);
    struct event event = {.kind = row->per != NULL ? EVENT_QUOTA : EVENT_NOTE,
                          .change = row->amount < 0 ? EVENT_WITHDRAW : EVENT_COUNT,
                          .name = phone_text(row->name),
                          .text = {tag, tag_len},
                          .amount = row->amount,
                          .max = row->max,
                          .period = row->per != NULL ? event_period_per(row->per) : 0,
                          .counted_ms = row->time_ms};

    memcpy(&event.id, &row->time_ms, sizeof row->time_ms);
    cr_assert(stay_log_add(log, &event));
}

/* Each table has the minutes to bill before and after a check-out at CHECK_OUT_MS. */
static const struct table {
    const char *name;
    int64_t closed, open;
    struct row row[ROWS_MAX];
} tables[] = {
    {"credit pays for its own call",
     2,
     0,
     {MINUTES(1, 3, "180//a"), CREDIT(2, 3, "180//a"), MINUTES(900000, 2, "99//b")}},
    {"credit pays for no other call",
     3,
     0,
     {CREDIT(1, 3, "180//a"), MINUTES(900000, 3, "180//b")}},
    {"credit in seconds pays for no other call",
     2,
     0,
     {MINUTES(1, 3, "180//a"), CREDIT(2, 180, "180//a"), MINUTES(900000, 2, "99//b")}},
    {"a bill is not negative", 0, 0, {CREDIT(1, 3, ""), MINUTES(900000, 2, "")}},
    {"a call in the check-out's millisecond is in the closed stay",
     3,
     4,
     {MINUTES(CHECK_OUT_MS - 1, 1, ""), MINUTES(CHECK_OUT_MS, 2, ""),
      MINUTES(CHECK_OUT_MS + 1, 4, "")}},
    {"withdrawn minutes are not billed",
     2,
     0,
     {MINUTES(1, 3, "180//a"), MINUTES(2, 2, "99//b"), MINUTES(1, -3, "")}},
    {"withdrawn credit pays nothing",
     3,
     0,
     {MINUTES(1, 3, "180//a"), CREDIT(2, 3, "180//a"), CREDIT(2, -3, "")}},
    {"a withdrawal belongs to the call of its count",
     2,
     0,
     {MINUTES(1, 3, "180//a"), CREDIT(2, 3, "180//a"), MINUTES(3, 2, "99//b"),
      MINUTES(1, -3, "")}},
    {"ids that are cut differently match",
     2,
     0,
     {MINUTES(1, 3, "180/" LONG_NUMBER "/" LONG_ID "1"),
      CREDIT(900000, 3, "180//" LONG_ID "1"), CREDIT(1900000, 1, "9//" LONG_ID "2"),
      MINUTES(2900000, 2, "99/" LONG_NUMBER "/" LONG_ID "3")}},
    {"calls with one id are subtracted",
     2,
     0,
     {CREDIT(1, 3, "180//a"), MINUTES(900000, 5, "299//a"), CREDIT(1900000, 1, "9//b")}},
    {"credit without an id pays for any call",
     2,
     0,
     {CREDIT(1, 3, "180//"), MINUTES(900000, 5, "299//b")}},
    {"any credit pays for minutes without an id",
     2,
     0,
     {CREDIT(1, 3, "180//a"), MINUTES(900000, 1, ""), MINUTES(1900000, 2, "99//b")}},
    {"two legs of a call are not paid twice",
     2,
     0,
     {CREDIT(1, 3, "170//a"), MINUTES(40, 3, "171//b"), MINUTES(900000, 2, "99//c")}},
    {"legs may be answered and hung up at different times",
     2,
     0,
     {MINUTES(200000, 3, "150//b"), CREDIT(205000, 3, "175//a"),
      MINUTES(900000, 2, "99//c")}},
    {"the legs of two calls may be counted in any order",
     0,
     0,
     {CREDIT(200000, 3, "170//a"), CREDIT(200001, 1, "50//b"),
      MINUTES(200002, 3, "170//c"), MINUTES(200003, 1, "50//d")}},
    {"a leg's count in another quota is not its credit",
     0,
     0,
     {MINUTES(200000, 3, "170//b"),
      {200001, "daily", "day", 3, "170//b", 120},
      CREDIT(200002, 3, "170//a")}},
    {"a peer's old call may be logged between two legs",
     2,
     0,
     {CREDIT(900000, 3, "170//a"), MINUTES(200000, 2, "99//c"),
      MINUTES(900001, 3, "170//b")}},
    {"the credit of two legs pays for no later call",
     2,
     0,
     {CREDIT(200000, 3, "170//a"), MINUTES(200001, 1, "50//b"),
      CREDIT(900000, 1, "50//c"), MINUTES(900001, 3, "170//d")}},
    {"a call that is paid in full does not connect two others",
     2,
     0,
     {CREDIT(200000, 3, "180//a"), MINUTES(400000, 2, "99//b"),
      CREDIT(410000, 5, "300//c"), MINUTES(410001, 5, "300//c")}},
    {"successive calls are not legs",
     2,
     0,
     {CREDIT(200000, 3, "180//a"), MINUTES(300000, 2, "99//b")}},
    {"calls under different terms are not legs",
     1,
     0,
     {CREDIT(1, 1, "1//a"), NEW_TERMS(100), MINUTES(900, 1, "1//b")}},
    {"credit does not cross a check-out",
     3,
     2,
     {MINUTES(1, 3, "180//a"), CREDIT(CHECK_OUT_MS + 1, 3, "180//a"),
      MINUTES(CHECK_OUT_MS + 900000, 2, "99//b")}},
    {"a call in two periods is billed once",
     2,
     0,
     {CREDIT(1, 3, "180//a"),
      MINUTES(900000, 2, "99//b"),
      {900001, "minutes", "day", 2, "99//b", 0}}},
    {"an account is subtracted as a whole",
     2,
     0,
     {CREDIT(1, 3, "180//a"), {900000, "minutes", "none", 5, "299//b", 0}}},
    {"capped minutes are not an account",
     5,
     0,
     {CREDIT(1, 3, "180//a"), {900000, "minutes", "none", 5, "299//b", 60}}},
};

Test(stay_bill, each_table_of_events_gives_its_bills)
{
    const struct stay_note note = {.state = STAY_CLOSED,
                                   .n = 1,
                                   .at_ms = CHECK_OUT_MS,
                                   .quota = {"minutes", PER_MONTH}};

    for (const struct table *t = tables; t < tables + sizeof tables / sizeof *tables;
         t++) {
        struct stay_log log = {0};
        struct stay stay;

        for (size_t i = 0; i < ROWS_MAX && t->row[i].name != NULL; i++)
            add_row(&log, &t->row[i]);
        cr_assert(stay_log_add_note(&log, &note));
        stay_calls_sort(&log.calls);
        stay = stay_open(&log, &note, &note.quota);
        cr_expect_eq(stay.to_bill, t->open, "%s: open %" PRId64, t->name, stay.to_bill);
        cr_assert(stay_previous(&log, &stay));
        cr_expect_eq(stay.to_bill, t->closed, "%s: closed %" PRId64, t->name,
                     stay.to_bill);
        stay_log_clear(&log);
    }
}

Test(stay_bill, only_a_total_of_payments_is_credit_or_debt)
{
    static const struct {
        const char *quota, *period;
        bool has_max;
        enum stay_kind negative, positive;
    } totals[] = {
        {"prepaid", "none", false, STAY_KIND_CREDIT, STAY_KIND_DEBT},
        {"prepaid", "none", true, STAY_KIND_CREDIT, STAY_KIND_DEBT},
        {"prepaid", "per=day", false, STAY_KIND_TOP_UP, STAY_KIND_USAGE},
        {"minutes", "per=month", false, STAY_KIND_TOP_UP, STAY_KIND_USAGE},
        {"minutes", "none", false, STAY_KIND_CREDIT, STAY_KIND_USAGE},
        {"minutes", "none", true, STAY_KIND_TOP_UP, STAY_KIND_USAGE},
        {"card", "none", false, STAY_KIND_CREDIT, STAY_KIND_DEBT},
        {"card", "none", true, STAY_KIND_TOP_UP, STAY_KIND_USAGE},
    };

    for (size_t i = 0; i < sizeof totals / sizeof *totals; i++)
        for (int amount = -1; amount <= 1; amount += 2)
            cr_expect_eq(stay_kind_of(totals[i].quota, totals[i].period,
                                      totals[i].has_max, amount),
                         amount < 0 ? totals[i].negative : totals[i].positive,
                         "row %zu, amount %d", i, amount);
}
