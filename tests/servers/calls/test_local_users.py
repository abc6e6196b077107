"""allow-user of [fastagi] decides which users of this machine may call."""

import json
import os
import signal
import socket
import unittest

from support.harness import TALLYCTL, ServerTest, eventually, run, seconds
from support.netns import Loopback

LISTED, NOBODY = 4101, 65534


def connect(uid, address, device=None, family=socket.AF_INET):
    """A socket belongs to the user who has created it."""
    os.seteuid(uid)
    try:
        link = socket.socket(family)
    finally:
        os.seteuid(0)
    if device:
        link.setsockopt(socket.SOL_SOCKET, socket.SO_BINDTODEVICE, device)
    link.settimeout(seconds(10))
    link.connect(address)
    return link


def is_served(*caller):
    with connect(*caller) as link:
        try:
            link.sendall(b"agi_network: yes\nagi_network_script: count\nagi_arg_1: hits\n\n")
            return link.recv(100) != b""
        except ConnectionError:
            return False


def doctor(node):
    return " ".join(run(TALLYCTL, "-c", node.conf, "doctor", check=False).stdout.split())


@unittest.skipUnless(os.geteuid() == 0, "only root can call as other users")
class LocalUsers(ServerTest):
    def test_only_listed_users_and_root_are_served_and_a_refused_user_is_named(self):
        node = self.node(workers=1, fastagi=f"allow-user = no-such-user\nallow-user = {LISTED}").start()
        self.assertEqual([is_served(uid, ("127.0.0.1", node.port)) for uid in (0, LISTED, NOBODY)], [True, True, False])
        node.wait_log("allow-user = nobody")
        self.assertIn("allow-user = nobody", " ".join(node.ctl("status", check=False).stdout.split()))
        self.assertIn("allow-user = nobody", doctor(node))

    def test_doctor_warns_until_the_setting_exists_and_a_reload_applies_it(self):
        node = self.node(workers=1).start()
        self.assertIn("allow-user = asterisk", doctor(node))
        for value, served in (LISTED, False), ("any", True):
            node.write_conf(fastagi=f"allow-user = {value}", workers=1)
            node.master.send_signal(signal.SIGHUP)
            eventually(lambda s=served: is_served(NOBODY, ("127.0.0.1", node.port)) == s, 10, "it is in force")
        self.assertNotIn("allow-user = asterisk", doctor(node))

    def test_a_silent_connection_hides_no_refusal_and_doctor_names_a_refused_address(self):
        node = self.node(workers=1, fastagi=f"allow = 127.0.0.1\nallow-user = {LISTED}").start()
        with connect(4102, ("127.0.0.1", node.port)):
            self.assertFalse(is_served(NOBODY, ("127.0.0.1", node.port)))
        eventually(lambda: "allow-user = nobody" in doctor(node), 10, "doctor names the user")
        node.stop()
        node.write_conf(workers=1, fastagi=f"listen = 127.0.0.2:{node.port}\nallow = 127.0.0.1")
        node.start()
        with socket.create_connection(("127.0.0.2", node.port), source_address=("127.0.0.3", 0)) as link:
            link.sendall(b"agi_network: yes\n")
            eventually(lambda: "allow = 127.0.0.3" in doctor(node), 10, "doctor names the address")


class Firewall(ServerTest):
    """The node runs in a network namespace of its own, with the default allow= and a second interface."""

    def setUp(self):
        super().setUp()
        self.host = Loopback()
        self.addCleanup(self.host.close)
        self.host.ip("link", "add", "lan", "type", "veth", "peer", "name", "switch")
        self.host.ip("address", "add", "192.0.2.1/24", "dev", "lan")
        self.host.ip("link", "set", "lan", "up")
        self.server = self.node(workers=1, port=4573, fastagi=f"listen = [::1]:4573\nallow-user = {LISTED}")
        self.server.host = self.host
        self.server.start()

    def translate(self, hook, rule):
        with self.host.namespace:
            run("nft", f"flush ruleset; table inet t {{ chain c {{ type nat hook {hook} priority 0; {rule}; }}; }}")

    def assertOnlyListedServed(self, *how):
        with self.host.namespace:
            self.assertEqual([is_served(uid, *how) for uid in (LISTED, NOBODY, 0)], [True, False, True], how)

    def test_the_owner_of_a_socket_that_is_bound_to_a_device_is_found(self):
        self.assertOnlyListedServed(("127.0.0.1", 4573), b"lo")
        self.assertOnlyListedServed(("::1", 4573), b"lo", socket.AF_INET6)

    def test_the_owner_is_found_behind_a_masquerade_rule(self):
        for rule in "masquerade", "masquerade fully-random":
            self.translate("postrouting", rule)
            self.assertOnlyListedServed(("127.0.0.1", 4573))
            self.assertOnlyListedServed(("127.0.0.1", 4573), b"lo")
            self.assertOnlyListedServed(("::ffff:127.0.0.1", 4573), None, socket.AF_INET6)
        eventually(lambda: "allow-user = nobody" in doctor(self.server), 10, "doctor names the user")

    def test_the_owner_is_found_behind_a_redirection(self):
        self.translate("output", "tcp dport 4000 redirect to 4573")
        self.assertOnlyListedServed(("127.0.0.1", 4000))
        self.assertOnlyListedServed(("::1", 4000), None, socket.AF_INET6)

    def test_with_random_ports_neither_user_is_taken_for_the_other_while_both_have_a_connection(self):
        self.translate("postrouting", "masquerade fully-random")
        with self.host.namespace, connect(LISTED, ("127.0.0.1", 4573)):
            eventually(lambda: json.loads(self.server.ctl("--json", "status").stdout)["calls"]["open"] == 1, 10,
                       "the listed user's connection is accepted")
            with connect(NOBODY, ("127.0.0.1", 4573)) as refused:
                self.assertEqual(refused.recv(1), b"")
                self.assertTrue(is_served(LISTED, ("127.0.0.1", 4573)))

    def test_a_call_that_is_forwarded_to_loopback_has_no_user_and_is_reported(self):
        container = Loopback()
        self.addCleanup(container.close)
        self.host.ip("link", "set", "switch", "netns", f"/proc/{os.getpid()}/fd/{container.namespace.fd}")
        container.ip("address", "add", "192.0.2.2/24", "dev", "switch")
        container.ip("link", "set", "switch", "up")
        self.host.sysctl("ipv4/conf/lan/route_localnet", "1")
        self.translate("prerouting", "tcp dport 4573 dnat ip to 127.0.0.1")
        self.server.stop()
        self.server.write_conf(workers=1, fastagi=f"allow = 127.0.0.1\nallow = 192.0.2.2\nallow-user = {LISTED}")
        self.server.start()
        with container.namespace:
            self.assertFalse(is_served(LISTED, ("192.0.2.1", 4573)))
        eventually(lambda: "their user cannot be found" in doctor(self.server), 10, "doctor names the cause")
        status = json.loads(self.server.ctl("--json", "status", check=False).stdout)
        self.assertEqual((status["verdict"], status["calls"]["refused"]), ("attention", 1))
