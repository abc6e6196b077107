"""Tests that standalone nodes become a cluster through a reload of their tally.conf."""

import pytest

from support.cluster import Cluster, Member
from support.harness import eventually

pytestmark = pytest.mark.cluster


class Standalone(Member):
    """A node whose tally.conf omits peer-listen until it has peers."""

    def write_conf(self, *args, **more):
        super().write_conf(*args, **more)
        if self.peers:
            return
        with open(self.conf, encoding="utf-8") as file:
            lines = [line for line in file if not line.startswith("peer-listen")]
        with open(self.conf, "w", encoding="utf-8") as file:
            file.writelines(lines)


class JoinByReload(Cluster):
    def start_standalone(self, name):
        node = Standalone(f"{self.folder}/{name}", name)
        self.nodes.append(node)
        node.launch().wait_serving()
        return node

    def reload(self, *nodes):
        """Reloads each node and waits until its new configuration is in force."""
        for node in nodes:
            in_force = "the new configuration is in force"
            before = node.log().count(in_force)
            node.reload()
            eventually(lambda n=node, s=before: n.log().count(in_force) > s, 20, in_force)

    def test_two_standalone_nodes_reloaded_into_a_cluster_stop_giving_final_numbers(self):
        one, two = self.start_standalone("n1"), self.start_standalone("n2")
        self.assertEqual(one.count("before")["TALLY_STATUS"], "FINAL")
        one.knows(two)
        two.knows(one)
        self.reload(one, two)
        for node in one, two:
            self.wait_counting(node)
            self.assertEqual(node.count("tickets")["TALLY_STATUS"], "PROVISIONAL")
        self.assertSame([one, two])
        self.assertEqual([one.total("tickets"), two.total("before")], [2, 1])
        self.assertEqual(one.status()["calls"]["states_started"], 1, "that counts crashes")
        self.assertNotIn("error", one.log())
