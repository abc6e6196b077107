"""Callers of three Asterisks, each with a Tally node on its machine, hear a number whatever happens to the nodes."""

import re
import unittest

import pytest

from support.asterisk.site_of_nodes import NAMES
from support.asterisk.three_asterisks import SORRY, SiteCalls, classic, digits
from support.harness import eventually

pytestmark = pytest.mark.slow


class ClusterCalls(SiteCalls):
    def test_by_srv_records_all_asterisks_use_one_node_and_no_number_is_said_twice(self):
        self.place(*((name, 31415, 5, 5) for name in NAMES))
        said = [number for rig in self.rigs.values() for number in rig.said()]
        first = self.before["hits"] + 1
        self.assertEqual(sorted(said), list(range(first, first + 15)))
        for rig in self.rigs.values():
            self.assertCountEqual(rig.heard(), [classic(number) for number in rig.said()])
        self.assertEqual(self.counted("hits"), 15)

    def test_where_the_first_node_refuses_the_next_srv_record_is_taken(self):
        self.kill("tally-1")
        self.place(("tally-3", 31415))
        self.assertIn("Connecting to '192.0.2.1:4573' failed", self.rigs["tally-3"].log())
        self.start("tally-1")
        self.assertEqual(self.rigs["tally-3"].heard(), [classic(self.before["hits"] + 1)])
        self.assertEqual(self.counted("hits"), 1)

    def test_where_the_first_machine_is_gone_the_next_srv_record_is_taken_after_two_seconds(self):
        machine = self.site.machines["tally-1"]
        machine.unplug()
        self.addCleanup(machine.plug_in)
        self.place(("tally-3", 31415))
        machine.plug_in()
        self.assertIn("timed out after MAX_AGI_CONNECT (2000)", self.rigs["tally-3"].log())
        self.assertEqual(self.rigs["tally-3"].heard(), [classic(self.before["hits"] + 1)])
        self.assertEqual(self.counted("hits"), 1)

    def test_without_dns_the_plain_address_is_taken(self):
        self.dns.kill()
        self.dns.communicate()
        self.addClassCleanup(lambda: self.dns.poll())
        try:
            self.place(("tally-3", 31415))
        finally:
            self.start_dns()
        self.assertIn("SRV lookup failed for hagi://tally.example.net/hits", self.rigs["tally-3"].log())
        self.assertEqual(self.rigs["tally-3"].heard(), [classic(self.before["hits"] + 1)])
        self.assertEqual(self.counted("hits"), 1)

    def test_without_any_node_callers_hear_that_they_shall_call_later(self):
        for name in NAMES:
            self.kill(name)
        self.place(("tally-1", 31415), ("tally-2", 31416))
        for name in NAMES:
            self.site.start(name)
        self.site.wait_counting(*NAMES)
        for name in ("tally-1", "tally-2"):
            self.assertEqual(self.rigs[name].heard(), [SORRY])
        self.assertEqual((self.counted("hits"), self.counted("tickets")), (0, 0))

    def test_a_call_is_taken_back_from_a_node_that_freezes(self):
        machine = self.site.machines["tally-1"]
        machine.sh("kill -STOP $(ps -o pid= -C tallyd)")
        self.place(("tally-1", 31416), ("tally-2", 31415))
        machine.sh("kill -CONT $(ps -o pid= -C tallyd)")
        self.assertEqual(self.rigs["tally-1"].heard(), [digits(self.before["tickets"] + 1)])
        self.assertEqual(self.rigs["tally-1"].nodes(), ["tally-2"])
        self.assertEqual(self.rigs["tally-2"].heard(), [classic(self.before["hits"] + 1)])
        # What the frozen node finds when it wakes up are callers who have gone.
        self.assertGreaterEqual(self.counted("tickets"), 1)
        self.assertGreaterEqual(self.counted("hits"), 1)

    def test_callers_of_three_asterisks_hear_a_number_each_while_a_node_is_killed(self):
        running = self.call(*((name, 31416, 20, 5) for name in NAMES))
        victim = self.rigs["tally-2"]
        eventually(lambda: len(victim.said()) >= 6, 60, "calls go on")
        self.kill("tally-2")
        eventually(lambda: len(victim.said()) >= 13, 60, "its callers hear of other nodes")
        self.start("tally-2")
        self.finish(running)
        said, asked = [], 0
        for name, rig in self.rigs.items():
            log = rig.log()
            calls = re.findall(r'SayNumber\("(\S+?)", "(\d+)"\)', log)
            self.assertEqual(len(calls), 20, f"{name}: every caller hears a number")
            self.assertEqual(len({channel for channel, _ in calls}), 20, f"{name}: and only one")
            said += list(zip(rig.nodes(), [int(number) for _, number in calls]))
            asked += log.count("AGI Tx >> agi_network: yes")
            self.assertCountEqual(rig.heard(), [digits(int(number)) for _, number in calls])
        self.assertLessEqual({"tally-1", "tally-2", "tally-3"}, {node for node, _ in said})
        self.assertIn("Connecting to '127.0.0.1:4573' failed", victim.log())
        self.assertLess(set(victim.nodes()) - {"tally-2"}, set(NAMES))
        counted = self.counted("tickets")
        self.assertGreaterEqual(counted, 60, "whoever heard a number is counted")
        self.assertLessEqual(counted, asked, "and nobody who never asked")
        self.assertEqual(len(said), len(set(said)), "no node says a number twice")


class Notes(SiteCalls):
    dialplan = """[tally]
exten => 501,1,AGI(agi://127.0.0.1/remember,agent=201,of=+4930123456)
exten => 502,1,AGI(agi://127.0.0.1/recall,agent,of=004930123456,default=none)
exten => 504,1,AGI(agi://127.0.0.1/remember,night=on)
exten => 505,1,AGI(agi://127.0.0.1/recall,night,default=off)
exten => 503,1,AGI(agi://127.0.0.1/forget,agent,of=+49 30 123456)
"""

    def write_until_final(self, name, extension):
        """A write is PROVISIONAL if a peer takes over half a second to store it. That peer may then still lack it."""
        def is_final():
            self.rigs[name].forget()
            self.place((name, extension))
            return 'SET VARIABLE TALLY_STATUS "FINAL"' in self.rigs[name].log()
        eventually(is_final, 60, f"a write at {name} is FINAL")

    def test_what_one_asterisk_remembers_the_others_recall_until_one_of_them_forgets_it(self):
        self.write_until_final("tally-1", 501)
        self.place(("tally-2", 502), ("tally-3", 502))
        for name in ("tally-2", "tally-3"):
            self.assertIn('SET VARIABLE agent "201"', self.rigs[name].log())
        self.write_until_final("tally-3", 503)
        self.rigs["tally-2"].forget()
        self.place(("tally-2", 502))
        self.assertIn('SET VARIABLE agent "none"', self.rigs["tally-2"].log())

    def night_at(self, name):
        self.rigs[name].forget()
        self.place((name, 505))
        return re.search(r'SET VARIABLE night "(\w+)"', self.rigs[name].log())[1]

    def test_what_an_asterisk_remembers_while_it_is_cut_off_the_others_recall_once_the_nodes_meet(self):
        machine = self.site.machines["tally-1"]
        machine.unplug()
        self.addCleanup(machine.plug_in)
        self.place(("tally-1", 504))
        self.assertEqual([self.night_at(name) for name in NAMES], ["on", "off", "off"])
        machine.plug_in()
        for name in NAMES:
            eventually(lambda there=name: self.night_at(there) == "on", 60, f"{name} has the note")


if __name__ == "__main__":
    unittest.main()
