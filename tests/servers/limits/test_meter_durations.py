"""Tests which total a meter with for= uses if its name has a total of another duration."""

import pytest

from support.guards import GuardedCall, request, used
from support.harness import BIN
from support.releases import WITH_MINUTES, WITH_REPORTS, WITH_RULES, programs_of
from support.shifted_clock import DAY, HOUR
from support.timed_nodes import TimedTest

# A count, the hours until a second one, that count, and whether it continues the total (C) or starts a new one (N)
# in 0.4.0, 0.5.0, 0.6.0 and this version. 0.4.0 ignores soft-max=.
SECOND_COUNTS = [
    # Countdowns
    ("26d,soft-max=500", 10 * 24, "16d,soft-max=500", "CCCC"),
    ("26d,soft-max=500", 10 * 24, "16d,soft-max=600", "CCCC"),
    ("26d,soft-max=500", 10 * 24, "16d,soft-max=300", "CCNC"),
    ("30d,soft-max=500", 10 * 24, "20d,soft-max=300", "CCNC"),
    ("31d,soft-max=500", 26 * 24, "5d,soft-max=300", "CCNC"),
    ("23h,soft-max=500", 14, "9h,soft-max=300", "CCNC"),
    ("15h,soft-max=500", 9, "6h,soft-max=300", "CCNC"),
    ("24h,soft-max=500", 15, "32399s,soft-max=300", "CCCC"),
    # Two meters, which cannot be told from a countdown whose cap is lowered at that time
    ("24h,soft-max=500", 23, "1h,soft-max=30", "CCNN"),
    ("24h,soft-max=500", 16, "8h,soft-max=300", "CCNN"),
    ("1d,soft-max=500", 14, "10h,soft-max=300", "CCNN"),
    ("7d,soft-max=500", 2 * 24, "5d,soft-max=300", "CCNN"),
    ("36h,soft-max=500", 12, "1d,soft-max=300", "CCNN"),
    ("7d,soft-max=500", 6 * 24, "1d,soft-max=100", "CCNN"),
    ("7d,soft-max=500", 5 * 24, "48h,soft-max=300", "CCNN"),
    ("30d,soft-max=500", 23 * 24, "7d,soft-max=300", "CCNN"),
    ("30d,soft-max=500", 20 * 24, "10d,soft-max=300", "CCNN"),
    ("2h,soft-max=500", 1, "59m,soft-max=300", "CCNN"),
    ("4d,soft-max=500", 0.5, "5d,soft-max=600", "CCNN"),
    # A hard maximum
    ("26d,max=500", 10 * 24, "16d,max=500", "CCCC"),
    ("26d,max=500", 10 * 24, "16d,max=300", "NNNN"),
]


def count(node, quota, units, details=",call-details=60//1.1"):
    return int(request(node, f"count,{quota},by={units}{details}")["TALLY_TOTAL"])


class SecondCounts(TimedTest):
    def assert_column(self, column, programs):
        node, results = self.timed_node(f"pbx{column}"), []
        node.stop()
        node.programs = programs
        node.start()
        for key, (first, hours, second, _) in enumerate(SECOND_COUNTS):
            request(node, f"count,out,of={key},for={first}")
            self.clock.elapse(int(hours * HOUR))
            total = request(node, f"count,out,of={key},for={second}")["TALLY_TOTAL"]
            results.append((first, second, {"2": "C", "1": "N"}[total]))
        self.assertEqual(results, [(first, second, row[column]) for first, _, second, row in SECOND_COUNTS])

    def test_a_lowered_cap_keeps_the_total_of_a_countdown_and_two_meters_stay_apart(self):
        self.assert_column(3, BIN)

    @pytest.mark.long
    def test_the_table_has_the_results_of_the_releases(self):
        for column, release in enumerate((WITH_REPORTS, WITH_MINUTES, WITH_RULES)):
            self.assert_column(column, programs_of(release))


class Durations(TimedTest):
    def test_admission_and_the_guard_apply_the_lowered_cap_of_a_countdown(self):
        node = self.timed_node("pbx")
        count(node, "out,of=201,for=26d,soft-max=500", 290)
        self.clock.elapse(10 * DAY)
        lowered = "out,of=201,for=16d,soft-max=300"
        self.assertEqual([used(node, lowered), GuardedCall(node, lowered, "max=300").allowed()], [290, 600])

    def test_an_hourly_cap_is_separate_in_the_last_hour_of_a_daily_one(self):
        node = self.timed_node("pbx")
        daily, hourly = "out,of=201,for=24h,soft-max=100", "out,of=201,for=1h,soft-max=10"
        count(node, daily, 50)
        self.clock.elapse(23 * HOUR)
        self.assertEqual(used(node, hourly), 0)
        self.assertEqual(GuardedCall(node, hourly, "max=10").allowed(), 600)
        self.assertEqual(used(node, daily), 50)
        self.assertEqual([count(node, hourly, 3), count(node, daily, 3)], [3, 53])

    def test_a_longer_cap_is_separate_from_a_shorter_one_that_ends_with_it(self):
        node = self.timed_node("pbx")
        count(node, "out,of=201,for=1d,soft-max=10", 5)
        self.clock.elapse(HOUR // 2)
        self.assertEqual(count(node, "out,of=201,for=2d,soft-max=15", 1, details=""), 1)

    def test_countdowns_and_plain_requests_continue_the_total(self):
        node = self.timed_node("pbx")
        count(node, "out,of=201,for=24h,soft-max=100", 50)
        self.clock.elapse(23 * HOUR)
        for total, terms in enumerate(["1h,soft-max=100", "1h,soft-max=200", "3599s,soft-max=80", "1h"], 50):
            quota = f"out,of=201,for={terms}"
            self.assertEqual([used(node, quota), count(node, quota, 1)], [total, total + 1], terms)
        self.assertEqual(count(node, "out,of=201,for=1h", 1, details=""), 55)
        self.assertEqual(request(node, "get,out,of=201,for=1h")["TALLY_TOTAL"], "55")

    def test_a_lock_is_separate_from_the_longest_fraud_window(self):
        node = self.timed_node("pbx")
        lock, window = "toll-fraud,of=201,for=3650d", "toll-fraud,of=201,for=999d,rolling=yes"
        count(node, window, 5, details="")
        self.clock.elapse(HOUR)
        self.assertEqual([used(node, lock), count(node, f"{lock},max=1", 1, details="")], [0, 1])
        self.clock.elapse((3650 - 999) * DAY)
        self.assertEqual([count(node, window, 5, details=""), used(node, lock)], [5, 1])
