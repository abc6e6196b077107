/* tests/unit/replica/ctl/lib/test_move_aside_state_dir.c: Tests the advice on moving a
 * state directory aside. It only produces text, so any directory serves as an example. */
#include <criterion/criterion.h>

#include "replica/ctl/lib/move_aside_state_dir.h"

Test(move_aside, a_mount_point_stays_and_another_directory_is_renamed)
{
    static struct move_aside plan;

    move_aside_plan("/proc/../proc/", &plan);
    cr_assert_str_eq(plan.destination, "/proc/../proc/old");
    move_aside_plan("/proc/self/fd", &plan);
    cr_assert_str_eq(plan.destination, "/proc/self/fd.old");
}
