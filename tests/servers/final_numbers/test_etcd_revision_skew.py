"""Tests nodes against an etcd member whose revisions are lower than the other members', as happens when it crashes
during a compaction."""

import os
import re

import pytest

from support.cluster import Cluster
from support.etcd import SHORT_FINAL_WAIT_SETTING, three_members
from support.harness import eventually
from support.kill_etcd_during_compaction import make_revisions_diverge


class LowerRevisions(Cluster):
    def setUp(self):
        super().setUp()
        self.etcd = three_members(os.path.join(self.folder, "etcd"))
        for member in self.etcd:
            member.launch()
            self.addCleanup(member.kill)
        for member in self.etcd:
            member.wait_serving()
        if not make_revisions_diverge(self.etcd[2], self.etcd[0]):
            self.skipTest("this version of etcd does not have the fault")

    def settings(self, *members):
        """Returns an [etcd] section that lists the etcd members with these indexes, in this order."""
        return f"[etcd]\n{SHORT_FINAL_WAIT_SETTING}" + "".join(f"endpoint = {self.etcd[i].url}\n" for i in members)

    def start_nodes(self, *orders):
        """Starts one node for each endpoint order, and waits until all give FINAL numbers."""
        nodes = self.acquainted([self.member(name, scripts=self.settings(*order)) for name, order in zip("ab", orders)])
        self.wait_final(nodes)
        return nodes

    def wait_final(self, nodes):
        for node in nodes:
            eventually(lambda n=node: n.status()["numbers"] == "FINAL", 30, f"{node.name} gives FINAL numbers")

    def call_each(self, nodes):
        """Makes one call to each node and returns a list of (number, status)."""
        results = [node.count("hits") for node in nodes]
        return [(int(variables["TALLY_NUMBER"]), variables["TALLY_STATUS"]) for variables in results]

    def test_the_faulty_member_is_reported_and_numbers_stay_final_when_another_member_dies(self):
        nodes = self.start_nodes((2, 0, 1), (0, 2, 1))
        self.assertEqual(self.call_each(nodes), [(1, "FINAL"), (2, "FINAL")])
        warning = (f"ATTENTION: etcd is working, with a warning {re.escape(self.etcd[2].url)} "
                   "has lower revisions .*: replace that member")
        for node in nodes:
            # If a member misses the timeout of the first probe, only a later probe detects the fault.
            eventually(lambda n=node: re.search(warning, " ".join(n.ctl("status", check=False).stdout.split())), 30,
                       f"{node.name} reports the faulty member")
            self.assertNotEqual(node.status()["etcd"]["endpoint"], self.etcd[2].url)
        self.etcd[0].kill()
        # Ignore the results: etcd may have to elect a leader first, so these numbers may be unconfirmed (PROVISIONAL).
        self.call_each(nodes)
        self.wait_final(nodes)
        self.assertEqual(self.call_each(nodes), [(5, "FINAL"), (6, "FINAL")])
        for node in nodes:
            self.assertEqual(node.status()["etcd"]["endpoint"], self.etcd[1].url)

    @pytest.mark.long  # This test takes half a minute.
    def test_tallyctl_epoch_recovers_a_cluster_that_distrusts_etcd_because_of_the_faulty_member(self):
        nodes = self.start_nodes((0,), (0,))
        self.call_each(nodes)
        # A node configured with only the faulty etcd member cannot compare its revisions with a healthy member's.
        for node in nodes:
            node.scripts = self.settings(2)
            node.write_conf()
            node.reload()
        eventually(lambda: all(node.status()["etcd"].get("doubt") for node in nodes), 30, "they doubt etcd")
        for node in nodes:
            node.scripts = self.settings(2, 0, 1)
            node.write_conf()
            node.reload()
        nodes[0].ctl("epoch")
        self.wait_final(nodes)
        self.assertEqual([status for _, status in self.call_each(nodes)], ["FINAL", "FINAL"])
        self.etcd[0].kill()
        self.call_each(nodes)
        self.wait_final(nodes)
        self.assertEqual([status for _, status in self.call_each(nodes)], ["FINAL", "FINAL"])
