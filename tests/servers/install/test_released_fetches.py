"""Tests the history that nodes of 0.8.0 and later releases have fetched, in tests/released/fetched-*.tar.xz.

In January 2026, phone 201 used 1, 2, 4 and 8 minutes, a week apart, so a bill shows which files are missing.
The nodes joined on 3 February.

complete    all fetched files, and two nightly backups that share them
partial     keep-size kept it from fetching the first week
archived    its archive has the only copies of three files
killed      killed during its fetch, with a file that is still incomplete
standby     of another cluster: it has deleted its first segment, and its history starts on 20 January"""

import glob

from support.harness import eventually
from support.released_nodes import ReleasedNodesTest, also_for_later_releases, releases_since

# The fetched blocks of `complete`, `partial` and `killed`. The archives have more from 0.12.0 on.
BLOCKS, LATER_BLOCKS = (70, 47, 17), (80, 53, 19)


def bill(minutes):
    return [("201", minutes), ("301", 16 * minutes), ("405", minutes)]


@also_for_later_releases
class ReleasedFetches(ReleasedNodesTest):
    kind, release = "fetched", "0.8.0"
    addresses = {"complete": 22, "partial": 23, "archived": 24, "killed": 25}

    def blocks(self):
        return LATER_BLOCKS if self.release in releases_since("0.12.0") else BLOCKS

    def test_fetched_files_are_billed_and_missing_ones_are_declared(self):
        complete, partial, killed = self.blocks()
        self.unpack()
        for node, blocks, expected in ((self.member("complete"), complete, (0, bill(15))),
                                       (self.member("archived", f"archive = {self.folder}/archived/archive"), complete,
                                        (0, bill(15))),
                                       (self.member("partial"), partial, (4, bill(14))),
                                       (self.member("killed"), killed, (4, bill(8)))):
            with self.subTest(node=node.name):
                self.assertEqual(self.rows(node, "verify", "fetched_blocks"), (0, [(blocks,)]))
                self.assertEqual(self.january(node), expected)

    def test_a_backup_restores_fetched_files(self):
        self.unpack("complete/nightly")
        node = self.member("complete")
        node.ctl("restore", max(glob.glob(f"{node.folder}/nightly/tally-*")), "--skip", "0")
        self.assertEqual(self.january(node), (0, bill(15)))

    def test_an_interrupted_fetch_continues(self):
        self.unpack("complete/state", "killed")
        self.member("complete").start()
        node = self.member("killed").start()
        eventually(lambda: self.january(node) == (0, bill(15)), 60, "the bill is complete")
        self.assertEqual(self.rows(node, "verify", "fetched_blocks"), (0, [(self.blocks()[0],)]))


@also_for_later_releases(until="0.11.0")
class ExpiredHistory(ReleasedNodesTest):
    kind, release = "fetched", "0.8.0"
    addresses = {"standby": 29}

    def test_the_stored_start_of_history_is_read(self):
        self.unpack("standby")
        node = self.member("standby")
        self.assertEqual([self.rows(node, f"report minutes --by month --since 2026-01-{day} --until 2026-02-01",
                                    "amount") for day in (16, 21)], [(4, [(8,)]), (0, [(8,)])])


class SkippedHistory(ReleasedNodesTest):
    """0.7.0 neither fetched history nor sent it. On 20 January 2026, `source` counted 7 minutes. Then `new` joined,
    skipped those calls, and counted 8 minutes."""

    kind, release = "skipped", "0.7.0"
    addresses = {"source": 71, "new": 72}

    def test_a_node_that_joined_before_the_upgrade_fetches_what_it_has_skipped(self):
        self.unpack()
        source, new = map(self.member, self.addresses)
        self.assertEqual([self.january(node) for node in (source, new)], [(0, [("201", 15)]), (4, [("201", 8)])])
        source.start()
        new.start()
        eventually(lambda: self.january(new) == (0, [("201", 15)]), 60, "the bill is complete")
        new.ctl("verify")
