/* tests/unit/replica/state/test_freeze_detector.c: Tests what counts as a freeze. */
#include <criterion/criterion.h>

#include "replica/state/freeze_detector.h"

Test(freeze_detector, a_long_stall_is_reported_once_and_a_busy_machines_delay_never)
{
    struct freeze_detector d;

    freeze_detector_init(&d);
    d.checked_ms -= 5000;
    cr_assert_not(freeze_detector_check(&d));
    d.checked_ms -= 60000;
    cr_assert(freeze_detector_check(&d));
    cr_assert_not(freeze_detector_check(&d));
}
