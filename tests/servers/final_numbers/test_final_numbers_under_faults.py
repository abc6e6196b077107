"""Tests FINAL numbers and votes under load, with random faults in etcd, processes, disks and tally.conf.

For long runs: TALLY_MINUTES=20 pytest tests/servers/final_numbers/test_final_numbers_under_faults.py::Storms
A seed reproduces the sequence of faults, but not how the processes react to them."""

import os
import shutil

import pytest

from support.cluster_callers import Crowd, ask
from support.etcd import SHORT_FINAL_WAIT, three_members
from support.fault_injector import FaultInjector
from support.harness import LONG, SEED, eventually
from support.invariants import InvariantTest, SyncLatencyProbe, counts_of, lost_counts

pytestmark = [pytest.mark.cluster, pytest.mark.slow]

DURATION = 60 * float(os.environ.get("TALLY_MINUTES", "10" if LONG else "0")) or 6  # in seconds


class Storm(InvariantTest):
    def setUp(self):
        super().setUp()
        print(f"seed {SEED}")
        self.members = three_members(os.path.join(self.folder, "etcd"))
        for member in self.members:
            self.addCleanup(member.kill)
            member.launch()
        # Node a's checkpoint-size is so large that its log keeps every count.
        self.tally_nodes = [self.member(name, scripts=self.etcd_settings(i), log=log) for i, (name, log) in enumerate({
            "a": "checkpoint-size = 4g",
            "b": "segment-size = 1m\ncheckpoint-size = 2m",
            "c": "segment-size = 1m\ncheckpoint-size = 2m"}.items())]
        self.acquainted(self.tally_nodes)
        self.wait_final()

    def etcd_settings(self, first):
        """Returns an [etcd] section that lists member `first` first, as if that member ran on the node's machine."""
        endpoints = "".join(f"endpoint = {member.url}\n" for member in self.members[first:] + self.members[:first])
        return f"[etcd]\n{endpoints}late = fail\n"

    def stop_etcd(self):
        for member in self.members:
            member.kill()

    def wait_final(self):
        for node in self.tally_nodes:
            eventually(lambda n=node: n.status()["numbers"] == "FINAL", 120, f"{node.name} gives FINAL numbers")

    def wait_recovered(self):
        """Waits until every count has its FINAL number and all nodes have the same counters."""
        for member in self.members:
            member.wait_serving()
        for node in self.tally_nodes:
            self.wait_counting(node, 60)
        self.wait_final()
        for node in self.tally_nodes:
            eventually(lambda n=node: n.status()["etcd"]["waiting"] == 0, 60, f"{node.name} has all numbers")
        self.wait_same(self.tally_nodes, 60)


class LateFails(Storm):
    def test_with_late_fail_no_caller_hears_a_provisional_number_while_etcd_is_down(self):
        self.stop_etcd()
        self.assertEqual([self.count_once(self.tally_nodes[0]) for _ in range(3)], [("UNKNOWN", None)] * 3)
        self.tally_nodes[1].kill()
        self.tally_nodes[1].launch()
        self.wait_counting(self.tally_nodes[1])
        self.assertEqual(self.count_once(self.tally_nodes[1]), ("UNKNOWN", None), "after a restart")

    @staticmethod
    def count_once(node):
        response = ask(node, "load")
        return response.status, response.number


@pytest.mark.full_suite
class RestoredDisk(Storm):
    def test_a_count_keeps_its_final_number_when_the_disk_with_its_assignment_is_lost(self):
        """Restores a copy of the state directory that has two counts, but predates their FINAL numbers and one further
        count."""
        *others, node = self.tally_nodes
        ask(node, "load", *SHORT_FINAL_WAIT)
        self.stop_etcd()
        for tag in ("plain", "known"):
            ask(node, "load", f"tag={tag}", "wait=0s", *["id=known"] * (tag == "known"))
        for each in self.tally_nodes:
            each.kill()
        copy = os.path.join(self.folder, "copy")
        shutil.copytree(node.state, copy, ignore=shutil.ignore_patterns("ipc"))
        for member in self.members:
            member.launch()
        node.launch()
        first = eventually(lambda: self.numbers_of_tags(node), 30, "the counts have their numbers")
        self.assertEqual(ask(node, "load", *SHORT_FINAL_WAIT).number, 4)
        node.kill()
        shutil.rmtree(node.state)
        shutil.copytree(copy, node.state)
        for each in (*others, node):
            each.launch()
        self.wait_recovered()
        self.assertIn(self.numbers_of_tags(node), (first, None))

    def numbers_of_tags(self, node):
        """Returns {tag: FINAL number} for the tagged counts, or None if any of them has no number yet."""
        numbers = {count["tag"]: count["final"] for count in counts_of(node) if count["tag"] and "op" not in count}
        return None if None in numbers.values() else numbers


class Storms(Storm):
    def test_under_random_faults_each_caller_counts_once_and_gets_a_unique_number_within_the_wait_time(self):
        syncs = SyncLatencyProbe(self.folder)
        self.addCleanup(syncs.finish)
        crowd = Crowd(self.tally_nodes, SEED)
        self.addCleanup(crowd.finish)
        injector = FaultInjector(self.tally_nodes, self.members, crowd, SEED)
        self.addCleanup(injector.close)
        try:
            injector.rage(DURATION)
        finally:
            print("\n".join(f"{after:7.1f} s  {event}" for after, event in injector.events))
            crowd.finish()
        syncs.finish()
        self.wait_recovered()
        lost = lost_counts(self.tally_nodes[0], injector.wiped)
        self.assert_final_numbers_unique(crowd, self.tally_nodes, injector.lone, lost)
        self.assert_all_were_counted_once(crowd, self.tally_nodes, lost)
        self.assert_all_calls_answered(crowd, syncs, lost)
