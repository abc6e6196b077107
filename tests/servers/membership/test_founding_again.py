"""Tests a first machine that is reset to an image from before its cluster. It keeps its key, so its former peers must
tell the cluster that it founds next from their own."""

import os
import re
import shutil

import pytest

from support.harness import eventually
from support.joined_cluster import JoinTest

pytestmark = [pytest.mark.cluster, pytest.mark.slow, pytest.mark.full_suite]


class ResetMachines(JoinTest):
    def setUp(self):
        """Form a cluster of a first machine with 1 count, a branch with 2 and a peer. Then reset the first two."""
        super().setUp()
        self.first, self.branch, self.peer = (self.machine(number) for number in (1, 2, 3))
        images = {node: os.path.join(self.folder, f"image-{node.name}") for node in (self.first, self.branch)}
        for node in (self.first, self.branch, self.branch):
            node.hear()
        for node, image in images.items():
            node.stop()
            shutil.copytree(node.state, image, ignore=shutil.ignore_patterns("ipc"))
            node.start()
        self.branch.join(self.first.invite()[0], "--add")
        self.peer.join(self.first.invite()[0])
        self.assertConsecutiveFinal([self.peer], 4)
        self.peer.ctl("add", "prepaid", "-60", "--of", "101", "--per", "none", "--reason", "paid")
        eventually(lambda: os.path.exists(self.peer.file("admissions")) and
                   os.path.getsize(self.peer.file("admissions")) > 256, 30, "the peer has both proofs of admission")
        for node in self.nodes:
            node.stop()
        for node, image in images.items():
            shutil.rmtree(node.state)
            os.rename(image, node.state)
        self.first.start()

    def wait_total(self, nodes, total):
        for node in nodes:
            eventually(lambda n=node: n.total("hits") == total, 30, f"{node.name} has the total {total}")

    def test_a_former_peer_moves_alone_if_both_clusters_have_added_the_same_machine(self):
        first, branch, peer = self.first, self.branch.start(), self.peer
        branch.join(first.invite()[0], "--add")
        peer.start()
        eventually(lambda: "ignoring n3" in first.log() or "n3" in first.listed(), 30, "the peer introduces itself")
        self.assertEqual(list(first.listed()), ["n1", "n2"])
        token, = first.invite()
        self.assertIn("already has part of this machine's log", peer.join(token, code=1))
        self.assertEqual((list(first.listed()), first.total("hits")), (["n1", "n2"], 3))
        # The cluster has all of the peer's counts but one, and cannot tell that the branch's are among them.
        self.assertRegex(peer.join(token, "--add", code=1), "prepaid of 101: 60.*counters are not added")
        self.wait_well(self.nodes)
        self.wait_total(self.nodes, 3)

    def found_again(self):
        """Gives the first machine a new peer, with 1 count and 7 minutes of credit."""
        newer = self.machine(4)
        newer.join(self.first.invite()[0])
        newer.hear()
        newer.ctl("add", "prepaid", "-7", "--of", "401", "--per", "none", "--reason", "paid")
        self.wait_total([self.first], 2)
        return newer

    def assertReunited(self, nodes):
        self.wait_well(nodes)
        self.wait_total(nodes, 5)
        for node in nodes:
            eventually(lambda n=node: re.search(r"(?s)101 .* -60\b.*401 .* -7\b", n.ctl("quotas", "prepaid").stdout),
                       30, f"{node.name} has the credit of both clusters")
        self.assertConsecutiveFinal(nodes, 6)

    def test_one_join_of_a_former_peer_unites_both_clusters_with_all_their_data(self):
        newer, peer = self.found_again(), self.peer.start()
        peer.cluster("remove", "n2", "--force")
        peer.join(self.first.invite()[0])
        self.assertReunited([self.first, newer, peer])

    def test_a_former_peer_that_is_left_alone_brings_its_data_with_add(self):
        newer, peer = self.found_again(), self.peer.start()
        for name in "n1", "n2":
            peer.cluster("remove", name, "--force")
        token, = newer.invite()
        for option in (), ("--merge",):
            self.assertIn("Use --add to unite their data", peer.join(token, *option, code=1))
        self.assertIn("has kept its log", peer.join(token, "--add"))
        self.assertReunited([self.first, newer, peer])

    def test_a_first_machine_that_has_invited_no_new_node_returns_to_its_former_peers(self):
        first, peer = self.first, self.peer.start()
        peer.cluster("remove", "n2", "--force")
        first.join(peer.invite()[0])
        self.wait_well([first, peer])
        self.wait_total([first, peer], 4)
