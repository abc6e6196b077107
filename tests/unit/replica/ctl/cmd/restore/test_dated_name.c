/* tests/unit/replica/ctl/cmd/restore/test_dated_name.c: Tests the dates in counters' names. */
#include <criterion/criterion.h>

#include "replica/ctl/cmd/restore/dated_name.h"

/* 2026-12-24 09:30 */
static const struct tm now = {
    .tm_year = 126, .tm_mon = 11, .tm_mday = 24, .tm_hour = 9, .tm_min = 30};

Test(dated_name, a_match_gives_the_name_for_the_current_time)
{
    static const struct {
        const char *pattern, *name, *current;
    } cases[] = {
        {"tickets-%Y%m%d", "tickets-20250101", "tickets-20261224"},
        {"q-*-%Y%m%d", "q-20-20250101", "q-20-20261224"},
        {"%d.%m.%Y-[ab]?", "01.02.2025-a1", "24.12.2026-a1"},
        {"*%H%M", "line72359", "line70930"},
        {"vote-*", "vote-2025", "vote-2025"},
        {"tickets-%Y%m%d", "tickets-2025010", NULL},
        {"tickets-%Y%m%d", "tickets-202501011", NULL},
        {"tickets-%Y", "tickets-last", NULL},
        {"tickets-%F", "tickets-2025-01-01", NULL},
        {"tickets-%", "tickets-1", NULL},
    };

    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        char current[DATED_NAME_SIZE];
        const bool matches =
            dated_name_match(cases[i].pattern, cases[i].name, &now, current);

        cr_assert_eq(matches, cases[i].current != NULL, "%s", cases[i].name);
        if (matches)
            cr_expect_str_eq(current, cases[i].current);
    }
}

Test(dated_name, a_date_is_compared_at_its_own_precision)
{
    static const struct {
        const char *name;
        enum dated_name_age age;
        const char *pattern;
    } cases[] = {
        {"tickets-20261223", DATED_PAST, "tickets-%Y%m%d"},
        {"tickets-20261224", DATED_CURRENT, "tickets-%Y%m%d"},
        {"tickets-20270101", DATED_FUTURE, "tickets-%Y%m%d"},
        {"2026_11_30.sales", DATED_PAST, "%Y_%m_%d.sales"},
        {"line2-2026-12", DATED_CURRENT, "line2-%Y-%m"},
        {"t202611", DATED_PAST, "t%Y%m"},
        {"t-2026122408", DATED_PAST, "t-%Y%m%d%H"},
        {"t-31.12.2025", DATED_PAST, "t-%d.%m.%Y"},
        {"tickets", DATED_NONE, NULL},
        {"phone-200101", DATED_NONE, NULL},
        {"trunk-20265550101", DATED_NONE, NULL},
        {"t-20261301", DATED_NONE, NULL},
    };

    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        char pattern[DATED_NAME_SIZE];

        cr_assert_eq(dated_name_age(cases[i].name, &now, pattern), cases[i].age, "%s",
                     cases[i].name);
        if (cases[i].pattern != NULL)
            cr_expect_str_eq(pattern, cases[i].pattern);
    }
}
