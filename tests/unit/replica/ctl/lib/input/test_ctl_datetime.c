/* tests/unit/replica/ctl/lib/input/test_ctl_datetime.c: moments as people type them. */
#include <criterion/criterion.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "replica/ctl/lib/input/datetime.h"

#define HOUR UINT64_C(3600)
#define DAY  (24 * HOUR)
/* 2026-11-23T15:04:05Z */
#define NOW  UINT64_C(1795446245)

static void use_zone(const char *zone)
{
    setenv("TZ", zone, 1);
    tzset();
}

/* `seconds` since 1970. */
static void means(const char *text, bool utc, uint64_t seconds)
{
    uint64_t ms = 0;
    const char *fault = datetime_parse(text, utc, NOW * 1000, &ms);

    cr_expect_null(fault, "%s: %s", text, fault);
    cr_expect_eq(ms, seconds * 1000, "%s: %llu, not %llu", text,
                 (unsigned long long)ms / 1000, (unsigned long long)seconds);
}

static void is_refused(const char *text, const char *why)
{
    uint64_t ms = 7;
    const char *fault = datetime_parse(text, false, NOW * 1000, &ms);

    cr_expect_not_null(fault, "%s is taken", text);
    cr_expect(fault == NULL || strstr(fault, why) != NULL, "%s: %s", text, fault);
    cr_expect_eq(ms, 7, "%s", text);
}

Test(ctl_moment, a_moment_is_read_in_every_way_in_which_people_write_it)
{
    static const char *const ways[] = {"2026-11-23 15:04:05",
                                       "2026-11-23T15:04:05",
                                       "2026-11-23t15:04:05z",
                                       "2026-11-23 15:04:05 UTC",
                                       "2026-11-23T15:04:05.000Z",
                                       "2026-11-23 15:04:05,000",
                                       "2026-11-23T16:04:05+01:00",
                                       "2026-11-23 16:04:05 +0100",
                                       "2026-11-23T10:04:05-05",
                                       "2026/11/23 15:04:05",
                                       "23.11.2026 15:04:05",
                                       " 2026-11-23  15:04:05 ",
                                       "@1795446245",
                                       "2026-11-23 20:34:05 +05:30",
                                       "15:04:05"};

    for (size_t i = 0; i < sizeof ways / sizeof ways[0]; i++)
        means(ways[i], true, NOW);
}

Test(ctl_moment, without_a_time_of_day_it_is_midnight_and_without_a_date_it_is_today)
{
    const uint64_t midnight = NOW - (15 * HOUR + 245);

    means("2026-11-23", true, midnight);
    means("2026-11-23Z", false, midnight);
    means("2026-11-23 24:00", true, midnight + 24 * HOUR);
    means("9:05", true, midnight + 9 * HOUR + 300);
    means("today", true, midnight);
    means("Yesterday", true, midnight - DAY);
    means("yesterday 18:00", true, midnight - DAY + 18 * HOUR);
    means("tomorrow", true, midnight + DAY);
    means("2026-1-5", true, 1767571200);
}

Test(ctl_moment, a_span_is_so_long_ago)
{
    means("10m", true, NOW - 600);
    means("2 hours", true, NOW - 2 * HOUR);
    means("10 min ago", true, NOW - 600);
    means("7d", true, NOW - 7 * DAY);
    means("2w", true, NOW - 14 * DAY);
    means("9000d", true, NOW - 9000 * DAY);
    means("99999d", true, 0);
}

Test(ctl_moment, a_day_that_is_not_in_the_calendar_is_refused)
{
    means("2028-02-29", true, 1835395200);
    means("2026-12-31", true, 1798675200);
    is_refused("2026-02-30", "no such day");
    is_refused("2027-02-29", "no such day");
    is_refused("2026-11-31 15:04", "no such day");
    is_refused("30.02.2026", "no such day");
    is_refused("2026-13-01", "no such day");
    is_refused("2026-00-10", "no such day");
    is_refused("2026-12-00", "no such day");
    is_refused("1969-12-31", "no such day");
}

Test(ctl_moment, a_time_of_day_that_no_clock_shows_is_refused)
{
    means("2026-11-23 23:59:60", true, NOW - (15 * HOUR + 245) + 24 * HOUR);
    is_refused("25:00", "no such time of day");
    is_refused("2026-12-17 24:01", "no such time of day");
    is_refused("2026-12-17 19:60", "no such time of day");
    is_refused("2026-12-17T19:00:61", "no such time of day");
}

Test(ctl_moment, a_time_of_day_is_not_taken_for_a_zone)
{
    means("2026-12-17T19:00Z", false, 1797534000);
    is_refused("2026-12-17-19:00", "a blank or a T");
    is_refused("2026-12-17-09:00", "a blank or a T");
    is_refused("2026-12-17-09", "a blank or a T");
    is_refused("2026-12-17+13:02", "a blank or a T");
    is_refused("2026-12-17+01:00", "a blank or a T");
    means("2026-12-17 +01:00", false, 1797462000);
    is_refused("2026-12-17 19:00+19:00", "expected a time");
    is_refused("2026-12-17 19:00+01:60", "expected a time");
}

Test(ctl_moment, anything_else_is_refused)
{
    static const char *const others[] = {
        "",
        "x",
        "the day before",
        "5",
        "2026",
        "2026-12",
        "20261217",
        "2026-12-17T",
        "2026-12/17",
        "12/17/2026",
        "17.12.26",
        "2026-12-17 19",
        "2026-12-17 19:0",
        "2026-12-17 19:00.",
        "2026-12-17 19:00:00.",
        "2026-12-17 19:00 CET",
        "2026-12-17 19:00Zx",
        "2026-12-17x",
        "02026-12-17",
        "@",
        "@-5",
        "2026-12-17                                                                 19:00"};

    for (size_t i = 0; i < sizeof others / sizeof others[0]; i++)
        is_refused(others[i], "expected a time");
}

Test(ctl_moment, a_local_time_follows_the_zone_and_its_summer_time)
{
    use_zone("CET-1CEST,M3.5.0,M10.5.0/3");
    means("2026-11-23 16:04:05", false, NOW);
    means("2026-07-01 02:00", false, 1782864000);
    means("15:04", true, NOW - 5);
    /* Clocks are put forward from 2:00 to 3:00, so this is the moment at which they are. */
    means("2027-03-28 02:30", false, 1806195600);
    means("2027-03-28 03:00", false, 1806195600);
    /* They are put back from 3:00 to 2:00: the first 2:30 counts. */
    means("2026-10-25 02:30", false, 1792888200);
    means("2026-10-25 03:00", false, 1792893600);
}

Test(ctl_moment, a_day_without_midnight_begins_when_its_clocks_do)
{
    use_zone("XST4XDT,M9.1.0/0,M4.1.0/0");
    means("2026-09-06", false, 1788667200);
    means("2026-09-06 01:00", false, 1788667200);
}
