"""FINAL numbers and votes under load, while whatever may happen to etcd, processes, disks and tally.conf does.

Long runs: run.py --minutes 20 [--seed N] test_final_storm.Storms. A seed repeats what happens, not what processes make
of it.
"""

import os
import random
import shutil
import unittest

from etcd import three_members
from harness import LONG, eventually
from cluster_callers import Crowd, ask
from invariants import Sums, Syncs, counts_of, lost_counts
from fault_injector import Trouble

DURATION = 60 * float(os.environ.get("TALLY_MINUTES", "10" if LONG else "0")) or 6  # in seconds
SEED = int(os.environ.get("TALLY_SEED") or random.randrange(10**6))


class Storm(Sums):
    def setUp(self):
        super().setUp()
        print(f"seed {SEED}")
        self.members = three_members(os.path.join(self.folder, "etcd"))
        for member in self.members:
            self.addCleanup(member.kill)
            member.launch()
        # The first log has all that was ever counted.
        self.three = [self.member(name, scripts=self.etcd_settings(i), log=log) for i, (name, log) in enumerate({
            "a": "checkpoint-size = 4g",
            "b": "segment-size = 1m\ncheckpoint-size = 2m",
            "c": "segment-size = 1m\ncheckpoint-size = 2m"}.items())]
        self.acquainted(self.three)
        self.wait_final()

    def etcd_settings(self, first):
        """Each node asks another member first, as that on its own machine."""
        endpoints = "".join(f"endpoint = {member.url}\n" for member in self.members[first:] + self.members[:first])
        return f"[etcd]\n{endpoints}late = fail\n"

    def stop_etcd(self):
        for member in self.members:
            member.kill()

    def wait_final(self):
        for node in self.three:
            eventually(lambda n=node: n.status()["numbers"] == "FINAL", 120, f"{node.name} gives FINAL numbers")

    def heal(self):
        """Wait until each count has its number, and all nodes have the same counters."""
        for member in self.members:
            member.wait_serving()
        for node in self.three:
            self.wait_counting(node, 60)
        self.wait_final()
        for node in self.three:
            eventually(lambda n=node: n.status()["etcd"]["waiting"] == 0, 60, f"{node.name} has all numbers")
        self.wait_same(self.three, 60)


class LateFails(Storm):
    def test_with_late_fail_no_caller_hears_a_provisional_number_while_etcd_is_away(self):
        self.stop_etcd()
        self.assertEqual([self.heard(self.three[0]) for _ in range(3)], [("UNKNOWN", None)] * 3)
        self.three[1].kill()
        self.three[1].launch()
        self.wait_counting(self.three[1])
        self.assertEqual(self.heard(self.three[1]), ("UNKNOWN", None), "after a restart")

    @staticmethod
    def heard(node):
        answer = ask(node, "load")
        return answer.status, answer.number


class OldCopy(Storm):
    def test_a_count_keeps_its_FINAL_number_though_the_disk_with_the_note_of_it_is_lost(self):
        """An old copy of the disk has the counts. Their numbers, and one more count, came after the copy was made."""
        *others, node = self.three
        ask(node, "load")
        self.stop_etcd()
        for tag in ("plain", "known"):
            ask(node, "load", f"tag={tag}", "wait=0s", *["id=known"] * (tag == "known"))
        for each in self.three:
            each.kill()
        copy = os.path.join(self.folder, "copy")
        shutil.copytree(node.state, copy, ignore=shutil.ignore_patterns("ipc"))
        for member in self.members:
            member.launch()
        node.launch()
        first = eventually(lambda: self.numbers_of_tags(node), 30, "the counts have their numbers")
        self.assertEqual(ask(node, "load").number, 4)
        node.kill()
        shutil.rmtree(node.state)
        shutil.copytree(copy, node.state)
        for each in (*others, node):
            each.launch()
        self.heal()
        self.assertIn(self.numbers_of_tags(node), (first, None))

    def numbers_of_tags(self, node):
        """None if one has no number."""
        numbers = {count["tag"]: count["final"] for count in counts_of(node) if count["tag"] and "op" not in count}
        return None if None in numbers.values() else numbers


class Storms(Storm):
    def test_whatever_happens_each_caller_counts_once_hears_a_number_of_his_own_and_waits_no_longer_than_he_said(self):
        syncs = Syncs(self.folder)
        self.addCleanup(syncs.finish)
        crowd = Crowd(self.three, SEED)
        self.addCleanup(crowd.finish)
        trouble = Trouble(self.three, self.members, crowd, SEED)
        self.addCleanup(trouble.close)
        try:
            trouble.rage(DURATION)
        finally:
            print("\n".join(f"{after:7.1f} s  {event}" for after, event in trouble.events))
            crowd.finish()
        syncs.finish()
        self.heal()
        lost = lost_counts(self.three[0], trouble.wiped)
        self.assert_no_number_came_twice(crowd, self.three, trouble.lone, lost)
        self.assert_all_were_counted_once(crowd, self.three, lost)
        self.assert_everybody_was_served(crowd, syncs, lost)


if __name__ == "__main__":
    unittest.main()
