/* tests/unit/replica/log/test_retention.c: Tests the removal of retained segments. */
#include <criterion/criterion.h>

#include "replica/log/retention.h"
#include "tests/lib/memory_disk.h"

enum { SEGMENTS = 3, NOW_MS = 1000000 };

Test(retention, a_segment_that_is_missing_or_cannot_be_removed_is_skipped)
{
    const struct retention_limits limits = {.max_bytes = 1, .max_age_ms = NOW_MS};
    char names[SEGMENTS][DISK_NAME_MAX + 1];
    struct disk *disk = memory_disk_new();
    struct retention *retention;

    for (unsigned i = 0; i < SEGMENTS; i++) {
        retention_name_format(i + 1, NOW_MS / 1000, names[i]);
        memory_disk_put(disk, names[i], "data", 4);
    }
    cr_assert_eq(retention_open(disk, &limits, NOW_MS, &retention), ERR_OK);
    memory_disk_delete(disk, names[0]);
    memory_disk_hold(disk, names[1]);
    for (unsigned i = 0; i < SEGMENTS; i++)
        cr_expect_eq(retention_enforce(retention, NOW_MS), ERR_OK, "%s", names[i]);
    cr_expect(memory_disk_has(disk, names[1]));
    cr_expect_not(memory_disk_has(disk, names[2]));
    retention_close(retention);
    memory_disk_free(disk);
}
