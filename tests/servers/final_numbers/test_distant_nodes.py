"""Tests FINAL numbers in clusters that have a node at another site."""

import glob
import re
import shutil
import time

import pytest

from support.cluster_callers import ask
from support.harness import eventually
from support.joined_cluster import JoinTest, ManagedEtcdMember
from support.netns import Net

pytestmark = [pytest.mark.cluster, pytest.mark.slow]


def ask_member(node, path, **fields):
    time.sleep(0.2)  # Throttle polling loops.
    with node.host.namespace:
        return ManagedEtcdMember(node).ask(f"maintenance/{path}", **fields)


def leads(node):
    status = ask_member(node, "status")
    return status.get("leader") == status["header"]["member_id"]


def final_number(node):
    def call():
        time.sleep(0.05)
        result = ask(node, "hits")
        return result.is_final and result.number
    with node.explained():
        return eventually(call, 60, f"{node.name} gives a FINAL number")


class DistantNodes(JoinTest):
    def form_cluster(self, count):
        self.net = Net(count)
        self.addCleanup(self.net.close)
        self.peer_port = 4574
        return self.join_all([self.machine(host.number + 1, host=host) for host in self.net.hosts])

    def move_away(self, node, rtt_s):
        for host in self.net.hosts:
            if host is not node.host:
                self.net.link(node.host, host, delay=rtt_s / 2)

    def test_a_distant_node_reconnects_and_its_provisional_numbers_are_not_reissued(self):
        first, second = self.form_cluster(2)
        final_number(first)
        first.stop()
        issued = max(second.hear("hits", f"id=ticket-{serial}", "wait=0s")[0] for serial in range(130))
        self.move_away(second, 0.4)
        first.start()
        self.assertGreater(final_number(first), issued)
        final_number(second)

    @pytest.mark.full_suite
    def test_a_distant_voter_neither_leads_nor_relays_and_can_replace_its_member(self):
        *near, distant = nodes = self.form_cluster(3)

        def make_distant_lead():
            member = ask_member(distant, "status")["header"]["member_id"]
            for node in near:
                ask_member(node, "transfer-leadership", targetID=member)
            return leads(distant)

        def uses_a_near_leader(node):
            node.hear()
            endpoint = re.findall(r"etcd is responding at https://([\d.]+)", node.log())[-1]
            return any(leads(other) and other.address == endpoint for other in near)

        eventually(make_distant_lead, 30, "the third node leads")
        self.move_away(distant, 0.4)
        for node in near:
            eventually(lambda n=node: uses_a_near_leader(n), 90, f"{node.name} sends its requests to a near leader")
        distant.stop()
        for data in glob.glob(distant.file("etcd", "*", "data")):
            shutil.rmtree(data)
        distant.start()
        eventually(lambda: re.search("(?s)has lost its data.*to join the others", distant.log()), 90, "it joins again")
        self.wait_well(nodes, 120)
