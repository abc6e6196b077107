"""Tests which total a meter with for= uses if its name has a total of another duration."""

from support.guards import GuardedCall, request, used
from support.shifted_clock import DAY, HOUR
from support.timed_nodes import TimedTest


def count(node, quota, units, details=",call-details=60//1.1"):
    return int(request(node, f"count,{quota},by={units}{details}")["TALLY_TOTAL"])


class Durations(TimedTest):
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
