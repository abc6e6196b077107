"""Tests joins of machines whose history has been retired, fetched, damaged or erased."""

import os
import signal
from pathlib import Path

import pytest

from support.harness import call, eventually
from support.merging_sites import (MergeTest, bill, credit, damage, next_fatal_batch, progress_of, retire_log, rows,
                                   start_doomed_merge)
from support.recorded_gaps import gaps
from support.shifted_clock import DAY, files_with
from support.timed_nodes import wait_in_sync

pytestmark = pytest.mark.slow

NUMBER = "12025550142"


def oldest_segment(log):
    return min(Path(log).glob("*.old"))


class History(MergeTest):
    def wait_bill(self, node, expected, *options):
        eventually(lambda: bill(node, *options) == expected, 60, f"{node.name} bills {expected}")

    def test_a_former_member_brings_the_calls_that_it_has_fetched_and_fetches_the_cluster_s(self):
        office, branch = self.sites()
        for node in office, branch:
            retire_log(node)
        self.join(successor := self.site("successor"), branch)
        self.wait_bill(successor, (60, 0))
        branch.stop()
        self.join(successor, office, "--merge")
        for node in office, successor:
            self.wait_bill(node, (120, 0))

    def test_a_phone_is_shared_although_only_the_history_to_fetch_has_it(self):
        office, branch = self.site("office"), self.site("branch")
        office.use("minutes", "401", 5)
        self.clock.elapse(30 * DAY)
        retire_log(office)
        branch.use("minutes", "401", 40)
        for compares in True, False:
            self.assertIn("have a phone 401", self.join(branch, office, "--merge", code=1, compares=compares))

    def test_a_bill_warns_of_unbilled_calls_long_before_a_merged_check_out(self):
        office, branch = self.site("office"), self.site("branch")
        office.use("minutes", "401", 5)
        for _ in range(2):
            retire_log(office)
            self.clock.elapse(2 * DAY)
        branch.use("minutes", "401", 40)
        branch.ctl("check-out", "401")
        self.join(branch, office, "--merge", "--force")
        wait_in_sync(office, branch)
        self.assertIn("on no bill", office.ctl("check-out", "401").stderr)

    @pytest.mark.full_suite
    def test_after_add_a_node_that_fetches_from_the_joined_one_is_like_any_other(self):
        office, branch = self.sites()
        self.join(branch, office, "--add")
        retire_log(branch)
        branch.ctl("cluster", "remove", "office")
        office.stop()
        self.join(third := self.site("third"), branch)
        self.wait_bill(third, (60, 0), "--of", "201")
        self.assertEqual(bill(third), (60, 4))
        for gap in gaps(third, "unmerged"):
            third.ctl("gaps", "--dismiss", gap["id"])
        self.assertEqual(bill(third), (60, 0))

    def sites_with_a_retained_segment(self):
        office, branch = self.sites()
        retire_log(branch)
        self.clock.elapse(2 * DAY)
        branch.use("minutes", "401", 5)
        return office, branch

    @pytest.mark.full_suite
    def test_a_damaged_segment_stops_a_merge_until_it_is_given_up(self):
        office, branch = self.sites_with_a_retained_segment()
        damage(oldest_segment(branch.file("log")))
        self.assertIn("move that file away", self.join(branch, office, "--merge", code=1))
        self.assertEqual((credit(branch), branch.status()["nodes"]), (480, None))
        oldest_segment(branch.file("log")).unlink()
        self.assertIn("lacked calls", self.join(branch, office, "--merge"))
        wait_in_sync(office, branch)
        self.assertEqual((bill(office), bill(office, "--since", "1d"), credit(office)), ((65, 4), (5, 0), 480))

    @pytest.mark.full_suite
    def test_a_damaged_segment_does_not_stop_add(self):
        office, branch = self.sites_with_a_retained_segment()
        damage(oldest_segment(branch.file("log")))
        self.join(branch, office, "--add")
        wait_in_sync(office, branch)
        self.assertEqual(bill(office, "--until", "1d"), (60, 4))

    @pytest.mark.full_suite
    def test_a_log_that_changes_between_two_runs_leaves_a_gap(self):
        office, branch = self.sites_with_a_retained_segment()
        invitation, fatal_batch, stored = office.invite(), 1, []
        while "events=" not in str(stored):
            with start_doomed_merge(branch, fatal_batch, *invitation) as command:
                self.assertEqual(command.wait(), -signal.SIGKILL)
            before, stored = stored, progress_of(branch)
            fatal_batch, invitation = next_fatal_batch(fatal_batch, stored != before), ()
        oldest_segment(branch.file("old", "log")).unlink()
        self.assertIn("has changed", self.join(branch, None, "--merge"))
        wait_in_sync(office, branch)
        self.assertEqual((bill(office, "--since", "1d"), credit(office)), ((0, 4), 480))

    def pass_days(self, days, *nodes):
        for _ in range(days):
            self.clock.elapse(DAY)
            wait_in_sync(*nodes)
            for node in nodes:
                call(node, "count", ["ticks"])
                eventually(lambda n=node: not n.status()["busy"], 30, "the node is idle")

    @pytest.mark.full_suite
    def test_merged_calls_are_erased_keep_time_after_the_merge_also_where_they_were_fetched(self):
        erasing = "[log]\nkeep-time = 6d\nerase-history = yes\n"
        office, branch = self.site("office", erasing), self.site("branch", erasing)
        call(branch, "count", ("minutes", "of=401", "per=month", "by=9", f"call-details=540/{NUMBER}/call-1"))
        self.pass_days(5, branch)
        self.join(branch, office, "--merge")
        retire_log(office, branch)
        self.join(third := self.site("third", erasing), office)
        self.wait_bill(third, (9, 0))
        self.assertEqual({Path(path).suffix for path in files_with(third.state, NUMBER)}, {".fetched"})

        nodes = office, branch, third
        self.pass_days(5, *nodes)
        self.assertEqual([rows(node, "statement minutes --since 20d")[0]["number"] for node in nodes], [NUMBER] * 3)
        self.pass_days(1 + 7, *nodes)
        eventually(lambda: not any(files_with(node.file("log"), NUMBER) for node in nodes), 30, "the number is erased")
        self.assertEqual({os.path.relpath(path, branch.state).split("/")[0]
                          for node in nodes for path in files_with(node.state, NUMBER)},
                         set(branch.status()["old_logs"]))
