/* tests/unit/replica/ctl/cmd/export/test_ctl_sums.c: sums of counts by hour, day, counter and node. */
#include <criterion/criterion.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "replica/ctl/cmd/export/sums.h"
#include "replica/output/out.h"

Test(ctl_sums, each_way_is_named_once_and_hours_and_days_are_not_mixed)
{
    static const char *const bad[] = {"",      ",",         "hour,",    ",hour",
                                      "hours", "hour,hour", "hour,day", "counter,,node",
                                      "Hour"};
    struct sums sums = {.dimensions = 0};

    cr_expect(sums_parse_by("node,hour,counter", &sums));
    cr_expect(sums.dimensions == 3 && sums.by[0] == SUMS_NODE &&
              sums.by[2] == SUMS_COUNTER);
    for (size_t i = 0; i < sizeof bad / sizeof bad[0]; i++) {
        sums = (struct sums){.dimensions = 0};
        cr_expect_not(sums_parse_by(bad[i], &sums), "%s", bad[i]);
    }
}

static void count_at(struct sums *sums, uint64_t ms, const char *counter, bool correction)
{
    const struct block block = {.stamp_ms = ms};
    struct op op = {
        .kind = OP_ADD, .key = counter, .key_len = (uint8_t)strlen(counter), .value = 2};
    const struct history_count count = {.block = &block, .op = &op};

    if (correction)
        id_mark_correction(&op.id);
    cr_assert(sums_add(sums, &count));
}

/* On 2026-10-25 in Berlin there are two hours from 02:00 on, and the day has 25. */
Test(ctl_sums, an_hour_that_comes_twice_in_a_night_is_two_and_a_day_has_all_its_hours)
{
    const uint64_t midnight = 1792879200000, hour = 3600000;
    struct sums hours = {.dimensions = 0}, days = {.dimensions = 0};

    setenv("TZ", "CET-1CEST,M3.5.0,M10.5.0/3", 1);
    tzset();
    ctl_out_open("never", false);
    cr_assert(sums_parse_by("hour", &hours) && sums_parse_by("day", &days));
    for (uint64_t i = 0; i < 26; i++) {
        count_at(&hours, midnight + i * hour, "a", false);
        count_at(&days, midnight + i * hour, "a", false);
    }
    cr_expect_eq(HASH_COUNT(hours.table), 26);
    cr_expect_eq(HASH_COUNT(days.table), 2);
    sums_sort(&days);
    cr_expect_eq(days.table->counts, 25);
    cr_expect_eq(days.table->key.begin_ms, midnight);
    sums_clear(&hours);
    sums_clear(&days);
}

Test(ctl_sums, corrections_are_not_counted_as_calls)
{
    struct sums sums = {.dimensions = 0};

    cr_assert(sums_parse_by("counter", &sums));
    count_at(&sums, 1, "b", false);
    count_at(&sums, 1, "a", true);
    count_at(&sums, 1, "a", false);
    sums_sort(&sums);
    cr_expect_str_eq(sums.table->key.counter, "a");
    cr_expect(sums.table->counts == 1 && sums.table->amount == 2 &&
              sums.table->corrections == 2);
    sums_clear(&sums);
}
