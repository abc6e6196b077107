"""A hotel with two Asterisks and the outbound rules loses both of its Tally machines in turn, and keeps its bills."""

import json
import math
from collections import Counter

from support.asterisk.metered_office import number_on
from support.asterisk.rules_office import PlainOffice
from support.asterisk.softphones import OK
from support.fetched_history import FetchTest
from support.harness import eventually
from support.shifted_clock import DAY

ROOMS = "101", "102"


def rows(node, command):
    return [json.loads(line) for line in node.ctl("--json", *command.split()).stdout.splitlines()]


def calls_in(node, statement):
    return [(row["of"], row["number"], row["amount"]) for row in rows(node, f"statement {statement}")
            if row["type"] == "call"]


class ReplacedPair(FetchTest):
    def setUp(self):
        super().setUp()
        self.members, self.offices = list(self.pair()), []
        for site in range(2):
            self.offices.append(office := PlainOffice(17))
            self.addCleanup(office.close)
            office.start()
            self.connect(site)

    def connect(self, site):
        self.offices[site].use(self.members[site], TALLY_MONTHLY_MINUTES=500, TALLY_MONTHLY_CALLS=50,
                               TALLY_BILL_NUMBERS="yes")

    def place_calls(self):
        """Each room calls through each Asterisk. Returns the carrier's ledger: room, number and started minutes."""
        ledger = []
        for office in self.offices:
            for room in ROOMS:
                call = office[room].call(number := number_on(0))
                self.assertEqual(call.result(), OK)
                at_carrier = office.answered(number)
                call.hang_up()
                eventually(lambda: at_carrier.ended, 30, "the carrier has seen the hangup")
                ledger.append((room, number, math.ceil(at_carrier.duration / 60)))
            office.wait_idle()
        self.end_period(*self.members)
        return ledger

    def assert_bills(self, node, month, stay):
        minutes = Counter(room for room, _, started in month for _ in range(started))
        self.assertEqual({row["of"]: row["amount"] for row in rows(node, "report minutes --month last --by month")},
                         minutes)
        self.assertCountEqual([each for room in ROOMS for each in calls_in(node, f"minutes --of {room} --month last")],
                              month)
        stay = [each for each in stay if each[0] == "101"]
        self.assertCountEqual(calls_in(node, "--of 101 --stay this"), stay)
        self.assertEqual(rows(node, "stays 101")[0]["to_bill"], sum(started for *_, started in stay))

    def test_each_new_machine_prints_last_months_bill_and_the_open_stay(self):
        earlier_guest = self.place_calls()
        self.members[0].ctl("check-out", "101")
        stay = self.place_calls()
        november = earlier_guest + stay
        self.elapse(30 * DAY, *self.members)
        for site in range(2):
            self.age(*self.members, calls=False)
            new = self.members[site] = self.replace(self.members[site], self.members[1 - site])
            self.connect(site)
            stay += self.place_calls()
            self.assertGreater(new.wait_fetch("complete")["blocks"], 0)
            for node in self.members:
                self.assert_bills(node, november, stay)
