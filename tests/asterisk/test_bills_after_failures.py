"""After a crash of Asterisk or an outage of its node, each person's bill agrees with the carrier's ledger."""

import math
import os
import signal
import time

import pytest

from support.asterisk.metered_calls import DIAL, MinutesTest
from support.asterisk.metered_office import number_on
from support.corrected_calls import calls, rows
from support.harness import eventually
from support.shifted_clock import DAY
from support.timed_nodes import NOVEMBER, TimedTest, wait_in_sync

DECEMBER = NOVEMBER + 30 * DAY
PREPAID_ROOM, ROOM, DESK = "101", "102", "103"


class OneNode(MinutesTest, TimedTest):
    def start_nodes(self):
        return [self.timed_node("first")]

    def setUp(self):
        super().setUp()
        self.nodes.remove(self.node_)
        self.node_.stop()
        self.members = self.start_nodes()
        self.node_ = self.members[0]
        self.node_.ctl("credit", PREPAID_ROOM, "--minutes", "10", "--force")
        self.node_.ctl("phone", DESK, "--label", "Ann")
        self.use(" same => n,Gosub(tally-rules,s,1(${EXTEN},national))\n" + DIAL,
                 TALLY_MONTHLY_MINUTES="unlimited", TALLY_PREPAID=PREPAID_ROOM)

    def connect(self, *phones):
        """Returns the carrier's dialogs, once every node lists the calls."""
        dialogs = [self.office.direct(phone, number_on(0)) for phone in phones]
        for node in self.members:
            eventually(lambda: sum(row.get("status") == "in_progress" for row in calls(node)) == len(phones), 30,
                       "the node lists the calls")
        return dialogs

    def assertEach(self, read, expected):
        for node in self.members:
            eventually(lambda: read(node) == expected, 30, f"{node.name} has {expected}")

    def credit(self, node):
        return -rows(node, f"get prepaid --of {PREPAID_ROOM} --per none")[0]["total"]

    def crash_after(self, seconds):
        self.office.direct(PREPAID_ROOM, number_on(0)).hang_up()
        self.office.wait_idle()
        dialogs = self.connect(PREPAID_ROOM, ROOM)
        time.sleep(seconds)  # The length of the calls is what the test measures.
        self.office.pbx.kill()
        ledger = [time.monotonic() - dialog.answered for dialog in dialogs]
        self.clock.elapse(100)
        self.assertEach(lambda node: [(row["of"], row["prepaid"], row.get("status")) for row in calls(node)],
                        [(PREPAID_ROOM, 1, None), (PREPAID_ROOM, 0, "estimated"), (ROOM, 0, "estimated")])
        self.assertEach(self.credit, 9)
        for node in self.members:
            for row, length in zip(calls(node)[1:], ledger):
                self.assertTrue(length - 60 <= row["seconds"] <= math.ceil(length), (row, length))
                self.assertEqual(row["to_bill"], math.ceil(row["seconds"] / 60))

    def test_a_crash_of_asterisk_leaves_each_call_on_the_bill_once(self):
        self.crash_after(0)

    @pytest.mark.long
    def test_an_estimate_is_at_most_a_minute_short(self):
        self.crash_after(70)

    def change_users(self, node, *options):
        for room in PREPAID_ROOM, ROOM:
            node.ctl("check-out", room, "--force", *options, check=False)
            self.assertEqual(len(rows(node, f"stays {room}")), 2)
        node.ctl("credit", PREPAID_ROOM, "--minutes", "5")
        node.ctl("phone", DESK, "--label", "Bob")

    def end_outage(self):
        """Asterisk is frozen meanwhile, so that its reports arrive after the changes."""
        os.kill(self.office.pbx.pid, signal.SIGSTOP)
        try:
            self.change_users(self.node_.start())
        finally:
            os.kill(self.office.pbx.pid, signal.SIGCONT)

    def test_an_outage_across_a_check_out_a_handover_and_a_months_end_changes_nobodys_bill(self):
        seen = self.connect(PREPAID_ROOM, ROOM, DESK)
        self.node_.kill()
        for dialog in seen:
            dialog.hang_up()
        for phone in ROOM, DESK:
            self.office.direct(phone, number_on(0)).hang_up()
        self.clock.elapse(DECEMBER - 1 - self.clock.now())
        eventually(lambda: self.clock.now() >= DECEMBER)
        self.end_outage()
        self.office.wait_idle()
        for phone in PREPAID_ROOM, ROOM, DESK:
            self.office.direct(phone, number_on(0)).hang_up()
        self.office.wait_idle()

        def bills(node):
            months = [[(row["of"], row.get("label"), row["minutes"], row["to_bill"])
                       for row in rows(node, f"bill --labels --month {month}") if row["type"] == "phone"]
                      for month in ("last", "this")]
            return months, [[(stay["minutes"], stay["to_bill"]) for stay in rows(node, f"stays {room}")]
                            for room in (PREPAID_ROOM, ROOM)], self.credit(node)
        self.assertEach(bills, ([[(PREPAID_ROOM, None, 1, 1), (ROOM, None, 2, 2), (DESK, "Ann", 2, 2)],
                                 [(PREPAID_ROOM, None, 1, 0), (ROOM, None, 1, 1), (DESK, "Bob", 1, 1)]],
                                [[(1, 0), (1, 1)], [(1, 1), (2, 2)]], 4))


class Pair(OneNode):
    def start_nodes(self):
        first, second = self.timed_node("first"), self.timed_node("second")
        second.join_cluster_of(first)
        wait_in_sync(first, second)
        return [first, second]

    def end_outage(self):
        """Asterisk is already retrying when its node returns without the changes."""
        self.change_users(self.members[1], "--ignore-unreachable")
        self.node_.start()
