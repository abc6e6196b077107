/* Whether a value of TZ names a time zone. */
#include <criterion/criterion.h>

#include "replica/state/tz_name.h"

Test(zone_name, a_zone_has_a_file_or_is_written_out)
{
    static const char *const good[] = {"",          ":",
                                       "UTC",       ":UTC",
                                       "CET-1CEST", "CET-1CEST,M3.5.0,M10.5.0/3",
                                       "<+03>-3",   "/usr/share/zoneinfo/UTC"};
    static const char *const bad[] = {"Europe/Berlinn", "Berlin", "+1",
                                      "<+03",           "A1",     "/no/such/file"};

    cr_expect(tz_name_is_valid(NULL));
    for (size_t i = 0; i < sizeof good / sizeof good[0]; i++)
        cr_expect(tz_name_is_valid(good[i]), "%s", good[i]);
    for (size_t i = 0; i < sizeof bad / sizeof bad[0]; i++)
        cr_expect_not(tz_name_is_valid(bad[i]), "%s", bad[i]);
}
