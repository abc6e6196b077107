"""Tests FINAL numbers end to end, on three machines that each run Asterisk, a Tally node and an etcd member."""

import json
import re
from collections import Counter

import pytest

from support.asterisk.site_of_nodes import NAMES
from support.asterisk.three_asterisks import SiteCalls, classic, digits
from support.harness import eventually

pytestmark = pytest.mark.slow

ROUNDS = 5


class FinalCalls(SiteCalls):
    has_etcd = True

    def logs(self):
        return "".join(rig.log() for rig in self.rigs.values())

    def assertAllFinal(self):
        """Assert that etcd assigned a number to every count, and no number twice."""
        counted = self.total("hits") + self.total("tickets")
        for name, machine in self.site.machines.items():
            report = json.loads(machine.sh("tallyctl --json verify"))
            self.assertEqual((report["finals"], report["doubled"]), (counted, None), name)

    def test_three_asterisks_get_consecutive_numbers_despite_colliding_uniqueids(self):
        for rig in self.rigs.values():
            rig.restart()  # Provoke UNIQUEID collisions: call numbering restarts at 0, and no system name is set.
        calls, shared = 0, 0
        for _ in range(ROUNDS):
            self.place(*((name, 31416, 10, 5) for name in NAMES))
            calls += 30
            ids = re.findall(r'Set\("\S+", "CALL_ID=([\d.]+)-\d+"\)', self.logs())
            self.assertEqual(len(ids), calls)
            shared = sum(count > 1 for count in Counter(ids).values())
            if shared:
                break
        self.assertGreater(shared, 0, "two Asterisks had the same UNIQUEID")
        first = self.before["tickets"] + 1
        self.assertEqual(sorted(number for rig in self.rigs.values() for number in rig.said()),
                         list(range(first, first + calls)))
        self.assertEqual(set(re.findall(r'AGI Rx << SET VARIABLE TALLY_STATUS "(\w*)"', self.logs())), {"FINAL"})
        for name, rig in self.rigs.items():
            self.assertEqual(set(rig.nodes()), {name}, "each Asterisk asks the node on its machine")
        self.assertAllFinal()

    def test_next_node_says_the_same_number_if_the_first_dies_before_saying_it(self):
        rig = self.rigs["tally-3"]
        running = self.call(("tally-3", 31415))
        eventually(lambda: "AGI Rx << STREAM FILE queue-thereare" in rig.log(), 40, "tally-1 has counted")
        self.kill("tally-1")
        self.place(("tally-2", 31415))
        self.finish(running)
        self.start("tally-1")
        first = self.before["hits"] + 1
        # Compare only the tail: on a slow machine, tally-1 may also have said the number before it was killed.
        heard, = rig.heard()
        self.assertEqual(heard[-len(classic(first)):], classic(first))
        self.assertEqual(set(rig.said()), {first})
        self.assertEqual(self.rigs["tally-2"].heard(), [classic(first + 1)])
        self.assertEqual(self.counted("hits"), 2)
        self.assertAllFinal()

    def test_next_node_returns_the_same_ticket_if_the_first_dies_after_counting(self):
        machine, rig = self.site.machines["tally-1"], self.rigs["tally-1"]
        machine.sh("pkill -STOP -f '^tallyd: state'")
        running = self.call(("tally-1", 31416))
        eventually(lambda: machine.sh("ss -Hx | awk '/workers/ && $3 > 0'"), 20, "a worker's request waits to be read")
        machine.sh("pkill -STOP -f '^tallyd: worker'; pkill -CONT -f '^tallyd: state'")
        first = self.before["tickets"] + 1
        eventually(lambda: self.site.totals("tickets")["tally-2"] == str(first), 20, "the call is counted")
        self.kill("tally-1")
        self.place(("tally-2", 31416))
        self.finish(running)
        self.start("tally-1")
        self.assertEqual(rig.heard(), [digits(first)])
        self.assertNotIn("tally-1", rig.nodes())
        self.assertEqual(self.rigs["tally-2"].heard(), [digits(first + 1)])
        self.assertEqual(self.counted("tickets"), 2)
        self.assertAllFinal()
