/* tests/unit/replica/ctl/lib/backup/test_backup_policy.c: Tests the rules for rotated
 * backups. */
#include <criterion/criterion.h>

#include "replica/ctl/lib/backup/backup_policy.h"

#define GIB (UINT64_C(1) << 30)

Test(backup_policy, only_the_nodes_own_backup_under_its_own_name_is_rotated)
{
    json_t *manifest = json_pack("{s:s, s:{s:s, s:i}}", "key", "aa", "rotation", "name",
                                 "first", "sequence", 12);

    cr_assert_eq(backup_policy_sequence(manifest, "first", "aa"), 12);
    cr_assert_eq(backup_policy_sequence(manifest, "renamed", "aa"), 0);
    cr_assert_eq(backup_policy_sequence(manifest, "first", "bb"), 0);
    json_object_del(manifest, "rotation");
    cr_assert_eq(backup_policy_sequence(manifest, "first", "aa"), 0);
    json_decref(manifest);
}

Test(backup_policy, the_reserve_fits_the_disk_and_covers_a_checkpoint)
{
    cr_assert_eq(backup_policy_reserve(1000, 500 * GIB), GIB);
    cr_assert_eq(backup_policy_reserve(1000, 5 * GIB), GIB / 2);
    cr_assert_eq(backup_policy_reserve(3 * GIB, 500 * GIB), 3 * GIB);
}

Test(backup_policy, history_leaves_space_for_later_backups_and_for_the_nodes_own_history)
{
    cr_assert_eq(backup_policy_history_reserve(1000, 3, 500 * GIB, false), GIB + 3000);
    cr_assert_eq(backup_policy_history_reserve(1000, UINT64_MAX, 500 * GIB, false),
                 GIB + 7000);
    cr_assert_eq(backup_policy_history_reserve(1000, 0, GIB, false), GIB / 10);
    cr_assert_eq(backup_policy_history_reserve(1000, 0, GIB, true), GIB / 2);
}
