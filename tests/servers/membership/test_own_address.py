"""Tests how a cluster node determines its own address, and what it reports when that address is gone."""

import ipaddress
import json
import signal

import pytest

from support.joined_cluster import JoinTest
from support.netns import Net

pytestmark = pytest.mark.cluster


def addresses(node):
    return {name: entry["address"] for name, entry in node.listed().items()}


class OwnAddress(JoinTest):
    def hosts(self, count):
        self.net = Net(count)
        self.addCleanup(self.net.close)
        return self.net.hosts

    def route_ipv6(self, host):
        """Make the network deliver to every global IPv6 address of a host, and return these."""
        with host.namespace, open("/proc/thread-self/net/if_inet6", encoding="ascii") as file:
            found = [str(ipaddress.IPv6Address(int(line[:32], 16))) for line in file if line.startswith("fd77")]
        self.net.command("addresses", host=host.number, addresses=found)
        return found

    def test_a_changed_address_is_reported_as_such_and_a_rejoin_records_the_new_one(self):
        hosts = self.hosts(3)
        first, second = self.join_all([self.machine(host.number + 1, host=host) for host in hosts[:2]])
        self.assertConsecutiveFinal([first, second], 1)
        second.stop()
        hosts[1].ip("link", "set", "net0", "down")
        second.host = hosts[2]
        second.start()
        for node in (first, second):
            node.wait_problem(f"n2 no longer has its address, {hosts[1].address}")
            self.assertNotIn("firewall", node.problems())
        self.assertIn(f"does not have the address {hosts[1].address}", second.cluster("invite", "--no-install"))
        first.cluster("remove", "n2")
        second.join(first.invite()[0], "--add")
        self.wait_well([first, second])
        self.assertEqual(addresses(first)["n2"], f"{hosts[2].address}:4574")
        self.assertConsecutiveFinal([first, second], 3)

    def test_invite_and_join_use_stable_ipv6_addresses(self):
        hosts = self.hosts(2)
        for host in hosts:
            host.sysctl("ipv6/conf/net0/use_tempaddr", "2")
            host.ip("address", "del", f"{host.address}/24", "dev", "net0")
            host.ip("address", "change", f"{host.address6}/64", "dev", "net0", "nodad", "mngtmpaddr")
            self.assertEqual(len(self.route_ipv6(host)), 2, "there is a temporary address")
        first, _ = self.join_all([self.machine(host.number + 1, host=host) for host in hosts])
        self.assertEqual(addresses(first), {f"n{host.number + 1}": f"[{host.address6}]:4574" for host in hosts})

    def test_join_takes_an_address_of_the_machine_and_says_why_another_cannot_work(self):
        hosts = self.hosts(2)
        first, second = (self.machine(host.number + 1, host=host) for host in hosts)
        first.invite()
        token, = json.loads(first.ctl("--json", "cluster", "invite", "--no-install", "--address",
                                      hosts[0].address6).stdout)["invitations"]
        # The kernel would prefer this newer address.
        hosts[1].ip("address", "add", "fd77::3/64", "dev", "net0", "nodad")
        self.route_ipv6(hosts[1])
        hosts[1].sysctl("ipv6/ip_nonlocal_bind", "1")
        for address, expected in (("fd77::99", "does not have the address fd77::99"),
                                  ("n2.example", "n2.example is a name"),
                                  (hosts[1].address, "IP addresses of the same version"),
                                  (f"[{hosts[1].address6}]:5000", "Set peer-listen")):
            self.assertIn(expected, second.join(token, "--address", address, code=1))
        second.join(token, "--address", hosts[1].address6)
        self.assertEqual(addresses(first)["n2"], f"[{hosts[1].address6}]:4574")

    def test_join_changes_nothing_if_the_inviters_recorded_address_is_unreachable(self):
        hosts = self.hosts(3)
        hosts[2].ip("address", "del", f"{hosts[2].address}/24", "dev", "net0")
        first, second, third = (self.machine(host.number + 1, host=host) for host in hosts)
        self.join_all([first, second])
        token, = json.loads(first.ctl("--json", "cluster", "invite", "--no-install", "--address",
                                      hosts[0].address6).stdout)["invitations"]
        self.assertIn(f"the cluster knows n1 as {hosts[0].address}:4574", third.join(token, code=1))
        self.assertEqual(third.hear_final(), (1, "FINAL"))

    def test_a_reload_sets_peer_listen_on_a_node_that_listens_without_it(self):
        host, = self.hosts(1)
        node = self.machine(1, host=host)
        node.invite()
        node.node_settings = f"peer-listen = {host.address}:4574"
        node.write_conf()
        node.master.send_signal(signal.SIGHUP)
        node.wait_log(f"listening for peers on {host.address}:4574")

    def test_invite_refuses_an_ip_version_that_peer_listen_excludes(self):
        node = self.machine(1)
        self.assertIn(f"set peer-listen = [::]:{self.peer_port}",
                      node.cluster("invite", "--no-install", "--address", "::1", code=1))
