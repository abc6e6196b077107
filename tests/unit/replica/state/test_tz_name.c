/* tests/unit/replica/state/test_tz_name.c: Tests the check that a value of TZ names a
 * time zone. */
#include <criterion/criterion.h>

#include "replica/state/tz_name.h"

Test(tz_name, a_valid_zone_is_a_zoneinfo_file_or_a_posix_tz_string)
{
    static const char *const valid[] = {"",          ":",
                                        "UTC",       ":UTC",
                                        "CET-1CEST", "CET-1CEST,M3.5.0,M10.5.0/3",
                                        "<+03>-3",   "/usr/share/zoneinfo/UTC"};
    static const char *const invalid[] = {"Europe/Berlinn", "Berlin", "+1",
                                          "<+03",           "A1",     "/no/such/file"};

    cr_expect(tz_name_is_valid(NULL));
    for (size_t i = 0; i < sizeof valid / sizeof valid[0]; i++)
        cr_expect(tz_name_is_valid(valid[i]), "%s", valid[i]);
    for (size_t i = 0; i < sizeof invalid / sizeof invalid[0]; i++)
        cr_expect_not(tz_name_is_valid(invalid[i]), "%s", invalid[i]);
}
