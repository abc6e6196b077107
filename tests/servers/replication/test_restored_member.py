"""A restored member's bill is complete, or says that it is not."""

import os
import shutil
from pathlib import Path

import pytest

from support.harness import call, eventually
from support.recorded_gaps import GapsTest, dismiss, gaps, run_commands
from support.shifted_clock import HOUR
from support.timed_nodes import wait_in_sync

pytestmark = pytest.mark.cluster


class RestoredMemberTest(GapsTest):
    """The branch has a backup, and an hour later a call that the office has received."""

    def setUp(self):
        super().setUp()
        self.office, self.branch = self.pair()
        self.talk(self.branch)
        self.backup = self.branch.back_up("--history", "yes")
        self.elapse(HOUR, self.office, self.branch)
        self.talk(self.branch)
        self.last_call = self.clock.now()
        self.elapse(HOUR, self.office, self.branch)

    def restore(self, keep_old):
        self.branch.restore(self.backup, keep_old)
        self.start_restored()

    def start_restored(self):
        self.end_period(self.office, self.branch.start())
        eventually(lambda: all(gap["names"][0]["name"] != "*" for gap in gaps(self.branch, "restore")), 30,
                   "the office has closed the gap of the restore")

    def assert_downtime(self, since, until):
        gap, = gaps(self.branch, "stopped")
        self.assertAlmostEqual(gap["since_ms"] / 1000, since, delta=180)
        self.assertAlmostEqual(gap["until_ms"] / 1000, until, delta=180)


class Reinstalled(RestoredMemberTest):
    def reinstall(self):
        self.branch.kill()
        shutil.rmtree(self.branch.state)
        self.clock.elapse(HOUR)
        return self.branch.start()

    def test_the_calls_of_the_empty_node_are_one_gap_at_every_member(self):
        call(self.reinstall(), "count", ["hits"])
        self.talk(self.branch, 50)
        lost = self.ledger.pop()
        self.branch.stop()
        self.restore(keep_old=True)
        gap, = eventually(lambda: gaps(self.office), 30, "the gap has arrived")
        self.assertCountEqual([name["name"] for name in gap["names"]], ["hits", "minutes"])
        for node in self.office, self.branch:
            self.assert_gap(node)
        self.assertIn(lost.call_id, run_commands(self.branch, gaps(self.branch, "restore")[0])[0].stdout)
        self.assert_downtime(self.last_call, self.clock.now())
        for overlapping in gaps(self.branch):
            self.assertIn("That refuses a call which the bill has", overlapping["remedy"])

    def test_a_test_call_leaves_a_gap_for_its_counter_alone(self):
        call(self.reinstall(), "count", ["hits"])
        self.branch.stop()
        self.restore(keep_old=True)
        gap, = gaps(self.branch, "restore")
        self.assertEqual(gap["names"], [{"kind": "counter", "name": "hits"}])
        self.assertIn("does not affect bills", gap["remedy"])
        self.wait_complete(self.branch)


class Settings(RestoredMemberTest):
    def test_a_member_that_needs_two_copies_can_be_restored(self):
        self.branch.stop()
        self.branch.node_settings = "copies = 2"
        self.branch.write_conf()
        self.restore(keep_old=True)
        self.wait_complete(self.branch)


class Downtime(RestoredMemberTest):
    def test_without_the_former_directory_it_begins_at_the_last_returned_call_even_with_skip(self):
        self.branch.kill()
        shutil.rmtree(self.branch.state)
        self.clock.elapse(HOUR)
        self.assertIn("only if no node survives", self.branch.ctl("restore", self.backup, "--skip", "500").stderr)
        self.start_restored()
        self.assert_downtime(self.last_call, self.clock.now())
        self.wait_complete(self.branch)
        self.assertIn("the node was not running", self.bill(self.branch).warnings)
        self.assertEqual(gaps(self.office), [])

    def test_with_that_directory_it_begins_at_the_stop_and_survives_a_second_restore(self):
        self.branch.stop()
        stopped = self.clock.now()
        self.clock.elapse(HOUR)
        restored = self.clock.now()
        for _ in range(2):
            self.restore(keep_old=True)
            self.assert_downtime(stopped, restored)
            self.branch.stop()

    def test_a_restore_that_is_repeated_before_a_peer_has_responded_keeps_it(self):
        self.branch.kill()
        self.office.stop()
        self.clock.elapse(HOUR)
        self.branch.restore(self.backup)
        self.branch.launch()
        eventually(lambda: os.path.exists(self.branch.file("ipc", "updated")), 30, "the node has run")
        self.branch.stop()
        self.office.start()
        self.restore(keep_old=True)
        self.assert_downtime(self.last_call, self.clock.now())

    def test_an_outage_that_lasts_until_the_restore_is_kept_until_it_is_dismissed(self):
        self.branch.node_settings = "copies = 2"
        self.branch.reload()
        self.office.stop()
        eventually(lambda: not self.branch.status()["copies"]["to_be_had"], 30, "the branch refuses counts")
        refused = self.clock.now()
        self.clock.elapse(HOUR)
        eventually(lambda: os.path.getmtime(self.branch.file("ipc", "alive")) > refused + HOUR - 60, 30,
                   "the branch has run for that hour")
        self.branch.stop()
        self.office.start()
        self.restore(keep_old=True)
        self.wait_complete(self.branch)
        self.assertIn("could not count", self.bill(self.branch).warnings)
        gap, = gaps(self.branch)
        self.assertAlmostEqual(gap["since_ms"] / 1000, refused, delta=180)
        self.assertAlmostEqual(gap["until_ms"] / 1000, refused + HOUR, delta=180)

        dismiss(self.branch, "refusing")
        self.branch.stop()
        os.rename(f"{self.branch.state}.old", f"{self.branch.state}.old2")
        self.restore(keep_old=True)
        self.assertEqual(gaps(self.branch), [])


class SeveralLosses(GapsTest):
    def test_the_losses_of_two_branches_need_a_dismissal_each(self):
        office, north = self.pair()
        south = self.newcomer(office, "south")
        self.lose_call(north, office, south)
        self.lose_call(south, office, north)
        first, second = eventually(lambda: len(listed := gaps(office)) == 2 and listed, 30, "both are listed")
        office.ctl("gaps", "--dismiss", first["id"])
        for node in office, north, south:
            eventually(lambda: [gap["id"] for gap in gaps(node)] == [second["id"]], 30, "only the second is left")
            self.assert_gap(node)

    def test_a_dismissed_loss_does_not_return_with_the_next_restore(self):
        office, branch = self.pair()
        backup = branch.back_up("--history", "yes")
        for older in "old2", "old3":
            wait_in_sync(office, branch)
            self.clock.elapse(60)
            office.stop()
            self.talk(branch)
            lost = self.ledger.pop()
            branch.kill()
            branch.restore(backup, keep_old=True)
            self.end_period(office.start(), branch.start())
            eventually(lambda: [gap["since_ms"] / 1000 > lost.time - 30 for gap in gaps(branch)] == [True], 30,
                       "only the last call is listed")
            # The gap is dismissed before the office has stored it, so only the branch knows of the dismissal.
            office.stop()
            Path(office.file("log", "gaps-learned")).unlink(missing_ok=True)
            dismiss(branch, "restore")
            office.start()
            os.rename(f"{branch.state}.old", f"{branch.state}.{older}")
