"""Tests that nodes of 0.9.0 and today's nodes exchange gaps, inventories and merged phones, in both directions."""

import pytest

from support.harness import BIN, eventually
from support.merging_sites import MergeTest, bill, dial, rows
from support.recorded_gaps import GapsTest, dismiss, gaps
from support.releases import WITH_PREFIXES, programs_of
from support.shifted_clock import HOUR
from support.timed_nodes import wait_in_sync

pytestmark = pytest.mark.cluster


class Gaps(GapsTest):
    def test_a_gap_passes_from_the_release_and_back_and_its_dismissal_survives_a_downgrade(self):
        release = programs_of(WITH_PREFIXES)
        source = self.restored(programs=release)
        node = self.newcomer(source)
        self.assert_gap(node)
        node.ctl("cluster", "remove", source.name)
        self.age(node)
        old = self.newcomer(node, "old", programs=release)
        old.wait_fetch("complete")
        self.assert_gap(old)
        self.assertIn("old has this gap too", dismiss(node, "restore"))
        node.restart(release)
        self.assertEqual(gaps(node, "restore"), [])
        node.ctl("verify")

    def test_the_release_needs_its_own_dismissal_until_it_is_upgraded(self):
        release, office = programs_of(WITH_PREFIXES), self.machine("office").start()
        branch = self.newcomer(office, "branch", programs=release)
        gap = self.lose_call(branch, office)
        eventually(lambda: gaps(office, "restore"), 30, "the gap has arrived")
        office.restart(release)
        self.assertEqual([each["id"] for each in gaps(office)], [gap["id"]])
        office.restart()
        self.assertRegex(dismiss(office, "restore"), "branch (has|may have) this gap too")
        self.end_period(office, branch)
        self.assert_complete(office)
        self.assert_gap(branch)
        branch.restart()
        self.wait_complete(branch)

    def test_the_id_that_the_release_printed_for_a_removal_ends_the_records_of_all_members(self):
        release = programs_of(WITH_PREFIXES)
        members = first, second = self.pair(programs=release)
        lost = self.newcomer(first, "lost", programs=release)
        wait_in_sync(first, second, lost)
        lost.kill()
        self.clock.elapse(HOUR)
        first.ctl("cluster", "remove", "lost", "--force")
        eventually(lambda: all(map(gaps, members)), 30, "both have recorded the removal")
        printed, = gaps(first)
        for node in members:
            node.restart()
        eventually(lambda: gaps(first)[0]["id"] != printed["id"], 30, "the other record has arrived")
        first.ctl("gaps", "--dismiss", printed["id"])
        eventually(lambda: not any(map(gaps, members)), 30, "the gap has ended")


class Merges(MergeTest):
    def merge_with_prefix(self, inviting, joining):
        office, branch = self.site("office"), self.site("branch")
        for node, programs in (office, inviting), (branch, joining):
            node.stop()
            node.programs = programs
            node.start()
        self.stock(office, branch)
        dial(branch, "201", 7)
        self.assertIn("phone 201", self.join(branch, office, "--merge", code=1))
        self.assertEqual(branch.status()["old_logs"], [])
        dial(branch, "201", 2, site="b-")
        self.join(branch, office, "--merge", "--prefix", "b-")
        wait_in_sync(office, branch)
        for node in office, branch:
            self.assertEqual(bill(node), (129, 0))
            self.assertEqual({row["of"]: row["total"] for row in rows(node, "quotas minutes")},
                             {"201": 60, "b-201": 9, "b-401": 40, "b-405": 20})
            self.assertEqual(dial(node, "403", site="b-"), "locked")

    def test_each_id_that_the_release_printed_for_a_join_still_works(self):
        office, branch = self.sites()
        branch.stop()
        branch.programs = programs_of(WITH_PREFIXES)
        self.join(branch.start(), office, "--add")
        printed = eventually(lambda: gaps(branch, "join") and gaps(branch), 30, "the join is recorded")
        self.assertCountEqual([gap["cause"] for gap in printed], ["unmerged", "unmerged", "join"])
        branch.stop()
        branch.programs = BIN
        wait_in_sync(office, branch.start())
        for gap in sorted(printed, key=lambda gap: gap["cause"] == "join"):
            branch.ctl("gaps", "--dismiss", gap["id"])
        wait_in_sync(office, branch)
        self.assertEqual(gaps(office) + gaps(branch), [])

    def test_the_release_invites_a_site_with_a_prefix(self):
        self.merge_with_prefix(programs_of(WITH_PREFIXES), BIN)

    def test_the_release_joins_with_a_prefix(self):
        self.merge_with_prefix(BIN, programs_of(WITH_PREFIXES))
