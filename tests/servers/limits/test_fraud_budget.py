"""The minutes that a phone gets each day under the fraud cap."""

import calendar

import pytest

from support.cluster import Cluster
from support.fraud_budget import SETUP, CappedCall, minutes_used, use_minutes
from support.harness import ServerTest, avoid_midnight, eventually
from support.phones import locked
from support.shifted_clock import DAY, HOUR, ShiftedClock


@pytest.mark.sanitized
class Budget(ServerTest):
    def setUp(self):
        super().setUp()
        self.server = self.node(workers=1)
        self.clock = ShiftedClock(self.server, calendar.timegm((2037, 3, 1, 8, 0, 0)))
        self.server.start()

    def call(self, phone, route="abroad", **settings):
        return CappedCall(self.server, phone, SETUP | settings, route)

    def test_concurrent_calls_share_480_minutes_and_the_next_locks_the_phone_until_an_unlock(self):
        use_minutes(self.server, "201", 455)
        calls = [self.call("201") for _ in range(10)]
        for _ in range(3):
            for call in calls:
                call.talk(1)
        self.assertEqual((sum(call.minutes for call in calls), [call.is_up for call in calls]), (25, [False] * 10))
        self.server.wait_log("phone 201 is locked for toll fraud .* too many minutes")
        self.clock.set(self.clock.now() + DAY)
        self.assertEqual(self.call("201", "national").ruling, "locked")
        self.server.ctl("unlock", "201")
        self.assertTrue(self.call("201").talk(2))

    def test_a_minute_counts_once_and_only_on_a_capped_route(self):
        call = self.call("201")
        for elapsed_ms in 0, 27000, 57000, 57000, 87000:
            call.ask(elapsed_ms)
        self.assertTrue(self.call("201", "national").talk(3))
        self.assertEqual(minutes_used(self.server, "201"), 2)

    def test_the_budget_follows_the_settings(self):
        for phone, (settings, budget) in enumerate((
                ({"FRAUD_MINUTES": "5"}, 5), ({"FRAUD_MINUTES": "5,1=7"}, 7), ({"FRAUD_MINUTES": "8h"}, 480),
                ({"FRAUD_CAP": "100,for=1h,route=abroad"}, 1600), ({"FRAUD_MINUTES": "4=unlimited"}, None),
                ({"FRAUD_CAP": "30,for=1h"}, None), ({"FRAUD_CAP": "30,for=1h", "FRAUD_MINUTES": "9"}, 9))):
            use_minutes(self.server, str(phone), (budget or 9999) - 1)
            self.assertEqual([self.call(str(phone), **settings).ruling for _ in range(2)],
                             ["allowed", "locked" if budget else "allowed"], settings)

    @pytest.mark.long
    def test_a_month_of_an_export_clerk_a_reception_and_conferences_has_no_refusal(self):
        for day in range(31):
            for hour in range(8):
                self.clock.set(calendar.timegm((2037, 3, 1 + day, 8, 0, 0)) + hour * (HOUR + 60))
                calls = [("clerk", 4)] * 6 + [("reception", 8)] * 2 + [("manager", 120)] * 3 * (hour + day % 7 == 0)
                for phone, minutes in calls:
                    self.assertTrue(self.call(phone).talk(minutes - 1), (day, hour, phone))
            self.assertEqual(minutes_used(self.server, "clerk"), 192)
        self.assertEqual(locked(self.server), {})


class TwoNodes(Cluster):
    def test_calls_at_both_nodes_share_one_budget(self):
        avoid_midnight()
        nodes = self.cluster(2)
        for node in nodes:
            self.wait_counting(node)
        calls = [CappedCall(node, "201", SETUP | {"FRAUD_MINUTES": "9"}) for node in nodes * 2]
        for _ in range(3):
            for call in calls:
                call.talk(1)
        self.assertEqual(sum(call.minutes for call in calls), 9)
        eventually(lambda: all("201" in locked(node) for node in nodes), 20, "both nodes have the lock")
