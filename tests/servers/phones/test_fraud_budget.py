"""The minutes that a phone gets each day under the fraud cap."""

import calendar

import pytest

from support.cluster import Cluster
from support.fraud_budget import SETUP, CappedCall, minutes_used, use_minutes
from support.growing_bills import DECEMBER, GrowingBillsTest
from support.harness import ServerTest, avoid_midnight, eventually
from support.leased_calls import LeasedCall
from support.merging_sites import rows
from support.phones import describe, locked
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

    def test_the_phone_shows_its_minutes_and_which_bound_has_locked_it(self):
        self.call("201").talk(2)
        self.assertRegex(self.server.ctl("phone", "201").stdout, "used 1 of 30 calls")
        self.assertRegex(self.server.ctl("phone", "201").stdout, "toll-fraud per=day: used 3 of 480 minutes")
        self.assertEqual(self.call("201", FRAUD_MINUTES="3").ruling, "locked")
        self.assertEqual(self.call("202", FRAUD_CAP="0,for=1h,route=abroad").ruling, "locked")
        for command in ("locks",), ("status",), ("phones", "--locked"):
            self.assertRegex(self.server.ctl(*command).stdout, "201.* too many minutes\n.*202.* too many calls")

    def test_calls_without_a_phone_raise_an_alert_but_are_refused_only_until_midnight_or_an_unlock(self):
        def call(route="abroad"):
            return self.call("no-phone", route, FRAUD_MINUTES="2")

        self.assertFalse(call().talk(2))
        self.assertEqual((call().ruling, call("national").ruling, locked(self.server)), ("fraud-cap", "allowed", {}))
        self.server.wait_log("no-phone has spent its daily budget")
        for command in "locks", "status":
            self.assertIn("run tallyctl unlock no-phone", self.server.ctl(command).stdout)
        self.server.ctl("unlock", "no-phone")
        self.assertNotIn("no-phone", self.server.ctl("status").stdout)
        self.assertEqual([call().ruling for _ in range(3)], ["allowed", "allowed", "fraud-cap"])
        self.clock.set(self.clock.now() + DAY)
        self.assertEqual(call().ruling, "allowed")
        self.assertIn("unlock no-phone", self.server.ctl("locks").stdout)

    def test_a_check_out_starts_the_minutes_and_calls_again_and_its_undo_restores_them(self):
        def used():
            return {each["unit"]: each["amount"] for each in describe(self.server, "201")["balances"]
                    if each["name"] == "toll-fraud" and each["amount"]}

        for _ in range(2):
            self.call("201").talk(4)
        self.server.ctl("check-out", "201", "--force")
        self.assertEqual(used(), {})
        for _ in range(2):
            self.server.ctl("check-out", "201", "--undo", check=False)
            self.assertEqual(used(), {"calls": 2, "minutes": 10})
        self.call("201")
        self.assertEqual(used(), {"calls": 3, "minutes": 11})
        self.server.ctl("check-out", "201", "--force")
        self.clock.set(self.clock.now() + 2 * HOUR)
        self.server.ctl("check-out", "201", "--undo")
        self.assertEqual(used(), {"minutes": 11})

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


class LongStay(GrowingBillsTest):
    def test_the_undo_of_a_priced_stay_across_two_months_restores_calls_and_minutes(self):
        node = self.pbx()
        node.ctl("phone", "201", "--label", "Ann")
        node.ctl("phone", "201", "--remove", "--label", "Room 201")
        for day in -9, -1, 1, 9:
            self.advance_to(DECEMBER + day * DAY)
            LeasedCall(node, "201").report(6000)
        CappedCall(node, "201").talk(11)
        self.check_out(node, "201", "--force")
        self.assertEqual(minutes_used(node, "201"), 0)
        node.ctl("check-out", "201", "--undo")
        self.assertEqual(sorted(row["total"] for row in rows(node, "quotas toll-fraud")), [1, 12])
