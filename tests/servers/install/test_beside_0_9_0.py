"""Tests that nodes of 0.9.0 and today's nodes exchange gaps, inventories and merged phones, in both directions."""

import pytest

from support.harness import BIN
from support.merging_sites import MergeTest, bill, dial, rows
from support.recorded_gaps import GapsTest, dismiss, gaps
from support.releases import WITH_PREFIXES, programs_of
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

    def test_the_release_invites_a_site_with_a_prefix(self):
        self.merge_with_prefix(programs_of(WITH_PREFIXES), BIN)

    def test_the_release_joins_with_a_prefix(self):
        self.merge_with_prefix(BIN, programs_of(WITH_PREFIXES))
