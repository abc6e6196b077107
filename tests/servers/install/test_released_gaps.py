"""Tests the gaps that nodes of 0.9.0 and later releases have learned and dismissed, in tests/released/gaps-*.tar.xz.

Restores of `sender` lost a day in December 2025 and one in January. It dismissed the second gap before the others
joined on 3 February 2026. Each node of learned/ has a backup.

learned/learner     has learned December's gap, and has one of its own from `join --drop`
learned/dismisser   has learned those two, and dismissed December's
waiting/learner     has not yet received the gaps of `sender`"""

import shutil

from support.harness import eventually
from support.released_nodes import ReleasedNodesTest, also_for_later_releases

# The exit codes of the bills for December and January.
CODES = {"sender": [4, 0], "learner": [4, 0], "dismisser": [0, 0]}
# Each gap's cause, and whether it is inherited.
GAPS = {"sender": [("restore", False)], "learner": [("restore", True), ("join", False)], "dismisser": [("join", True)]}


@also_for_later_releases
class ReleasedGaps(ReleasedNodesTest):
    kind, release = "gaps", "0.9.0"
    addresses = {"sender": 41, "learner": 42, "dismisser": 43}
    now = 2026, 2, 3, 12, 5, 0

    def gaps(self, node, backup=False):
        return [gap for gap in self.rows(node, "gaps", "cause", "inherited", backup=backup)[1] if gap[0] != "stopped"]

    def codes(self, node, backup=False):
        bills = [self.rows(node, f"bill --month {month}", "to_bill", backup=backup) for month in ("2025-12", "2026-01")]
        self.assertEqual([rows for _, rows in bills], [[(400,), (400,)]] * 2)
        return [code for code, _ in bills]

    def test_the_files_and_backups_have_the_gaps_and_a_restore_keeps_them(self):
        self.unpack("learned")
        for name in self.addresses:
            with self.subTest(node=name):
                node = self.member(f"learned/{name}")
                for backup in False, True:
                    self.assertEqual((self.gaps(node, backup), self.codes(node, backup)), (GAPS[name], CODES[name]))
                shutil.rmtree(node.state)
                node.ctl("restore", f"{node.folder}/backup", "--skip", "0")
                self.assertEqual(self.codes(node), CODES[name])

    def test_an_earlier_dismissal_applies_everywhere_and_a_learned_gap_can_be_dismissed(self):
        nodes = _, _, dismisser = self.start("learned", *self.addresses)
        remaining = {"sender": [], "learner": [("join", False)], "dismisser": [("join", True)]}
        eventually(lambda: {node.name: self.gaps(node) for node in nodes} == remaining, 30, "the restore's gap ends")
        self.assertEqual([self.codes(node) for node in nodes], [[0, 0]] * 3)
        dismisser.ctl("gaps", "--dismiss", dict(self.rows(dismisser, "gaps", "cause", "id")[1])["join"])
        eventually(lambda: not any(map(self.gaps, nodes)), 30, "the join's gap has ended")

    def test_a_new_node_keeps_waiting_until_its_sender_has_started(self):
        learner, = self.start("waiting", "learner")
        self.assertEqual((self.gaps(learner), self.codes(learner)),
                         ([("gaps_arriving", False), ("join", False)], [4, 4]))
        self.member("waiting/sender").start()
        eventually(lambda: self.gaps(learner) == GAPS["learner"], 30, "the gaps arrive")
        self.assertEqual(self.codes(learner), CODES["learner"])


@also_for_later_releases
class SharedGaps(ReleasedNodesTest):
    """A restore of `branch` lost a call on 10 January 2026, and that node has since left. `kiosk` was removed while it
    was down. `depot` lost a day in December, before it joined with --drop.

    stored/     `head`, `annex` and `depot` have stored the first two gaps, and `annex` has a backup
    dismissed/  `head` has dismissed the restore. `depot` has received that dismissal, and `annex` was down"""

    kind, release = "gaps", "0.10.0"
    addresses = {"head": 51, "annex": 52, "depot": 55}
    now = 2026, 2, 3, 12, 5, 0

    def gaps(self, node):
        return {cause: gap for cause, gap in self.rows(node, "gaps", "cause", "id")[1] if cause != "stopped"}

    def code(self, node, month="2026-01", backup=False):
        code, rows = self.rows(node, f"bill --month {month}", "to_bill", backup=backup)
        self.assertEqual(rows[-1], (11 if month == "2026-01" else 0,))
        return code

    def test_stored_gaps_apply_until_one_member_dismisses_them(self):
        self.unpack("stored")
        nodes = head, annex, depot = [self.member(f"stored/{name}") for name in self.addresses]
        self.assertEqual((self.code(annex), self.code(annex, backup=True)), (4, 4))
        self.assertEqual([self.code(node, "2025-12") for node in nodes], [0, 0, 4])
        for node in nodes:
            node.start()
        self.assertCountEqual(self.gaps(head), ["restore", "peer_removed"])
        # 0.10.0 stored the restore as lines with different ends, which are listed as separate gaps.
        for cause, gap in self.rows(head, "gaps", "cause", "id")[1]:
            if cause != "stopped":
                head.ctl("gaps", "--dismiss", gap)
        eventually(lambda: [list(self.gaps(node)) for node in nodes] == [[], [], ["join"]], 30, "the gaps end")
        self.assertEqual([self.code(node) for node in nodes], [0, 0, 0])

    def test_a_node_that_has_only_received_a_dismissal_passes_it_on(self):
        self.unpack("dismissed")
        annex, depot = self.member("dismissed/annex"), self.member("dismissed/depot")
        self.assertEqual((self.code(annex), self.code(depot)), (4, 0))
        annex.start()
        depot.start()
        eventually(lambda: list(self.gaps(annex)) == ["peer_removed"], 30, "the dismissal arrives")
        self.assertEqual(self.code(annex), 0)


class RestoredMembers(ReleasedNodesTest):
    """Two members were restored on 12 January 2026. `north` had been reinstalled and had taken a call on the 10th.
    `south` had taken one on the 11th, while its peers were down. Both have kept their former directory, state.old."""

    kind, release = "restored", "0.11.0"
    addresses = {"centre": 63, "north": 64, "south": 65}
    now = 2026, 1, 12, 12, 5, 0
    losses = [(1768046400835, 1768046400843), (1768132800383, 1768132800887)]

    def restores(self, node, *columns, backup=False):
        return [gap[1:] for gap in self.rows(node, "gaps", "cause", *columns, backup=backup)[1] if gap[0] == "restore"]

    def codes(self, node):
        return [self.rows(node, f"bill --since 2026-01-{day} --until 2026-01-{day + 1}")[0] for day in (10, 11)]

    def test_each_loss_is_one_gap_in_the_files_and_in_a_backup(self):
        self.unpack()
        centre, north, south = (self.member(f"members/{name}") for name in self.addresses)
        for node, inherited in (centre, [True, True]), (north, [False, True]), (south, [True, False]):
            self.assertEqual(self.restores(node, "since_ms", "until_ms", "inherited"),
                             [(*loss, flag) for loss, flag in zip(self.losses, inherited)])
        self.assertEqual(self.restores(centre, "since_ms", "until_ms", backup=True), self.losses)
        self.assertIn(("stopped", 1768132801396, 1768219080600),
                      self.rows(south, "gaps", "cause", "since_ms", "until_ms")[1])

    def test_the_former_directory_has_the_lost_call(self):
        self.unpack("members/north")
        north = self.member("members/north")
        shutil.rmtree(north.state)
        shutil.move(f"{north.state}.old", north.state)
        self.assertEqual(self.rows(north, "bill --since 2026-01-10 --until 2026-01-11", "of", "to_bill"),
                         (0, [("301", 50), (None, 50)]))

    def test_each_gap_has_its_own_dismissal(self):
        nodes = centre, _, _ = self.start("members", *self.addresses)
        eventually(lambda: self.rows(centre, "bill --since 2026-01-05T12:00:01 --until 2026-01-12T12:05", "to_bill")
                   == (4, [(1,), (6,), (7,)]), 30, "the bill has the remaining calls")
        (first,), (second,) = self.restores(centre, "id")
        centre.ctl("gaps", "--dismiss", second)
        eventually(lambda: self.codes(centre) == [4, 0], 30, "only the first gap remains")
        centre.ctl("gaps", "--dismiss", first)
        eventually(lambda: not any(map(self.restores, nodes)), 30, "both gaps have ended everywhere")
        self.assertEqual(self.codes(centre), [0, 0])
