"""A connected call is billed once if Asterisk stops, and estimated if it crashes. The node's clock is advanced."""

import json
import os
import signal

import pytest

from support.asterisk.include_files import released
from support.asterisk.metered_calls import DIAL, PATH_PHONES, MinutesTest, meter
from support.asterisk.metered_office import number_on, reported
from support.asterisk.pbx import BASE_INCLUDE
from support.harness import alive, eventually, seconds
from support.leased_calls import listed_calls
from support.shifted_clock import ShiftedClock
from support.timed_nodes import NOVEMBER

RULES = " same => n,Gosub(tally-rules,s,1(${EXTEN},national))\n" + DIAL
UNCAPPED = meter("minutes,of=phone,per=month") + DIAL


class Crashes(MinutesTest):
    def setUp(self):
        super().setUp()
        self.node_.stop()
        self.node_.write_conf(scripts="", workers=1, fastagi="drain-time = 1h")
        self.clock = ShiftedClock(self.node_, NOVEMBER + 86400)
        self.node_.start()
        self.pay("101", 10)

    def load(self, include=BASE_INCLUDE):
        self.use(RULES, UNCAPPED, include=include, TALLY_MONTHLY_MINUTES="unlimited", TALLY_PREPAID="101")

    def rows(self, *command):
        return [json.loads(line) for line in self.node_.ctl("--json", *command, check=False).stdout.splitlines()]

    def connect(self, phone, route=0):
        """Returns the carrier's dialog, once the node has logged the call's lease."""
        dialog = self.office.direct(phone, number_on(route))
        eventually(lambda: self.rows("phone", phone)[0]["calls"], 30, "the node knows the call")
        return dialog

    def estimates(self):
        """Lets the leases end, and returns the phone, the route and the id of each call without a report."""
        self.clock.elapse(100)
        return sorted((row["of"], row.get("route", ""), row["call_id"])
                      for row in self.rows("statement", "minutes") if row.get("status") == "estimated")

    def assertCredit(self, minutes):
        self.assertEqual(self.node_.ctl("get", "prepaid", "--of", "101", "--per", "none").stdout, f"{-minutes}\n")

    def test_the_calls_of_a_killed_asterisk_are_estimated_with_their_routes_and_ids(self):
        self.load()
        for phone, route in ("101", 0), ("102", 0), ("103", 1):
            self.connect(phone, route)
        eventually(lambda: len(listed_calls(self.node_)) == 3, 30, "the bill lists the calls")
        self.office.pbx.kill()
        routes = ("101", "national"), ("102", "national"), ("103", "")
        self.assertEqual(self.estimates(), [(phone, route, *self.office.call_ids(phone)) for phone, route in routes])
        self.assertEqual(listed_calls(self.node_), [(phone, 1, "estimated") for phone, _ in routes])
        self.assertEqual(reported(self.node_, "minutes"), {})
        self.assertCredit(10)

    @pytest.mark.long
    def test_a_call_that_was_transferred_forwarded_or_parked_leaves_no_estimate(self):
        self.use(meter("minutes,of=phone,per=month") + meter("account,of=phone") + meter("site,per=day") + DIAL)
        for call in self.call_on_every_path().values():
            call.hang_up()
        self.assertBilled(minutes=dict.fromkeys(PATH_PHONES, 1))
        self.assertEqual(self.estimates(), [])

    def test_a_call_that_outlasts_its_lease_is_billed_at_its_end(self):
        self.load()
        call = self.connect("101")
        eventually(self.estimates, 30, "the call is estimated")
        call.hang_up()
        self.assertBilled(minutes={"101": 1})
        self.assertCredit(9)
        self.assertEqual(listed_calls(self.node_), [("101", 0, None)])

    def test_a_shutdown_of_the_machine_counts_the_calls_in_progress(self):
        self.load()
        for phone, route in ("101", 0), ("102", 1):
            self.connect(phone, route)
        self.node_.master.send_signal(signal.SIGTERM)
        self.node_.wait_log("SIGTERM")
        os.kill(self.office.pbx.pid, signal.SIGTERM)
        self.assertEqual(self.node_.master.wait(seconds(60)), 0)
        eventually(lambda: not alive(self.office.pbx.pid), 60, "Asterisk stops")
        self.assertEqual(reported(self.node_.start(), "minutes"), {"101": 1, "102": 1})
        self.assertCredit(9)

    @pytest.mark.long
    def test_the_last_releases_include_file_works_with_this_node(self):
        self.load(released())
        calls = [self.connect(phone) for phone in ("101", "102")]
        for call in [*calls, self.office.direct("103", number_on(1))]:
            call.hang_up()
        self.assertBilled(minutes={"101": 1, "102": 1, "103": 1})
        self.assertCredit(9)
        self.assertQuiet()


@pytest.mark.long
class CrashesOn16(Crashes):
    release = 16
