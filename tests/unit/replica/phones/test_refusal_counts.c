/* Tests the daily counts of the calls that workers refuse after a read. */
#include <criterion/criterion.h>
#include <stdio.h>
#include <stdlib.h>

#include "replica/phones/refusal_counts.h"

#define HOUR_MS        UINT64_C(3600000)
#define OCTOBER_31_UTC UINT64_C(1824940800000) /* of 2027, when Europe's clocks go back */

static struct refusal_count counts[REFUSAL_COUNTS_MAX];

static void map_counts(void)
{
    cr_assert_eq(refusal_counts_map(), ERR_OK);
}

TestSuite(refusal_counts, .init = map_counts);

static void check_day(const char *zone, uint64_t start_ms, uint64_t hours)
{
    const uint64_t end_ms = start_ms + hours * HOUR_MS;

    setenv("TZ", zone, 1);
    refusal_counts_add(CAUSE_BARRED, "barred", start_ms - 1);
    cr_assert_eq(refusal_counts_of_day(start_ms, counts), 0);
    refusal_counts_add(CAUSE_BARRED, "barred", start_ms);
    refusal_counts_add(CAUSE_BARRED, "barred", end_ms - 1);
    cr_assert_eq(refusal_counts_of_day(end_ms - 1, counts), 1);
    cr_assert_eq(counts[0].calls, 2);
    cr_assert_eq(counts[0].last_ms, end_ms - 1);
    cr_assert_eq(refusal_counts_of_day(end_ms, counts), 0);
}

Test(refusal_counts, a_day_begins_at_local_midnight)
{
    check_day("NPT-5:45", OCTOBER_31_UTC - 23 * HOUR_MS / 4, 24);
}

Test(refusal_counts, a_day_of_25_hours_is_counted_whole)
{
    check_day("CET-1CEST,M3.5.0,M10.5.0/3", OCTOBER_31_UTC - 2 * HOUR_MS, 25);
}

Test(refusal_counts, earlier_days_do_not_add_to_a_day)
{
    const uint64_t end_ms = OCTOBER_31_UTC + 96 * HOUR_MS;

    setenv("TZ", "UTC0", 1);
    for (uint64_t ms = OCTOBER_31_UTC; ms < end_ms; ms += HOUR_MS / 60)
        refusal_counts_add(CAUSE_LOCKED, "toll-fraud", ms);
    cr_assert_eq(refusal_counts_of_day(end_ms - 1, counts), 1);
    cr_assert_eq(counts[0].calls, UINT64_C(24) * 60);
}

Test(refusal_counts, causes_and_names_are_counted_apart_up_to_the_limit)
{
    char name[16];

    refusal_counts_add(CAUSE_NO_CALLS, "list0", OCTOBER_31_UTC);
    for (int i = 0; i < 4 * REFUSAL_COUNTS_MAX; i++) {
        snprintf(name, sizeof name, "list%d", i / 2);
        refusal_counts_add(CAUSE_BARRED, name, OCTOBER_31_UTC);
    }
    cr_assert_eq(refusal_counts_of_day(OCTOBER_31_UTC, counts), REFUSAL_COUNTS_MAX);
    cr_assert(counts[0].cause == CAUSE_NO_CALLS && counts[0].calls == 1);
    cr_assert(counts[1].cause == CAUSE_BARRED && counts[1].calls == 2);
    cr_assert_str_eq(counts[1].name, "list0");
}
