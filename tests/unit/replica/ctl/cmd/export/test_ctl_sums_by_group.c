/* tests/unit/replica/ctl/cmd/export/test_ctl_sums_by_group.c: Tests summing counts by hour, day,
 * counter and node. */
#include <criterion/criterion.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "replica/ctl/cmd/export/sums.h"
#include "replica/output/out.h"

Test(ctl_sums, dimensions_must_be_distinct_and_hour_excludes_day)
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
    const struct event event = {.block = &block,
                                .change = correction ? EVENT_CORRECT : EVENT_COUNT,
                                .name = {counter, (uint8_t)strlen(counter)},
                                .amount = 2};

    sums_add(sums, &event);
}

/* Daylight saving time ends in Berlin on 2026-10-25: the hour from 02:00 occurs twice,
 * and the day is 25 hours long. */
Test(ctl_sums, the_repeated_hour_at_the_end_of_dst_gives_two_rows_and_a_25_hour_day)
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
