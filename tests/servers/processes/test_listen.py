"""Tests changing `listen` while tallyd is taking calls: no call is refused, lost or dropped.
Each node runs in a network namespace that has only loopback, so listening on 0.0.0.0 exposes nothing."""

import os
import re
import signal
import subprocess

from support.harness import AGICALL, Caller, ServerTest, call, eventually, seconds
from support.netns import Loopback


class Listen(ServerTest):
    def isolated_node(self, *addresses, host=None, name="n", **settings):
        """Creates a node that listens on these addresses, by default in a new namespace. "PORT" stands for its port."""
        node = self.node(name, **settings)
        if not host:
            host = Loopback()
            self.addCleanup(host.close)
        node.host = host
        self.configure(node, *addresses)
        return node

    def configure(self, node, *addresses):
        """Replaces the listen lines in the node's tally.conf."""
        with open(node.conf, encoding="utf-8") as file:
            text = file.read()
        lines = "".join(f"listen = {address}\n" for address in addresses).replace("PORT", str(node.port))
        text = re.sub(r"(listen = .*\n)+", lines, text, count=1)
        with open(node.conf, "w", encoding="utf-8") as file:
            file.write(text)

    def reload(self, node, *addresses):
        """Reloads the node with these listen addresses and asserts that it accepts the new configuration."""
        self.configure(node, *addresses)
        offset = len(node.log())
        node.master.send_signal(signal.SIGHUP)
        outcome = node.wait_log("is in force|stays", 20, offset)
        self.assertEqual(outcome.group(), "is in force", node.log()[offset:])

    def assertRefused(self, node, address):
        def refused():
            try:
                node.host.connect(address, node.port, seconds(5)).close()
            except ConnectionRefusedError:
                return True
            return False
        eventually(refused, 5, f"{address} refuses callers")

    def assertReloadsFailNoCall(self, loopback, wildcard):
        node = self.isolated_node("127.0.0.1:PORT", "[::1]:PORT").start()
        changes = 0
        with subprocess.Popen([AGICALL, "--load", "--concurrency", "16", "--duration", "1s",
                               f"agi://{loopback}:{node.port}/fast"], stdin=subprocess.DEVNULL, stdout=subprocess.PIPE,
                              stderr=subprocess.STDOUT, text=True, preexec_fn=node.enter) as load:
            while load.poll() is None:
                for address in (wildcard, loopback):
                    self.reload(node, f"{address}:PORT")
                changes += 1
            self.assertEqual(load.returncode, 0, load.stdout.read())
        self.assertGreater(changes, 0)

    def test_switching_between_loopback_and_wildcard_addresses_fails_no_call(self):
        self.assertReloadsFailNoCall("127.0.0.1", "0.0.0.0")

    def test_switching_between_ipv6_loopback_and_wildcard_addresses_fails_no_call(self):
        self.assertReloadsFailNoCall("[::1]", "[::]")

    def test_two_addresses_become_one_and_one_becomes_two(self):
        node = self.isolated_node("127.0.0.1:PORT", "127.0.0.2:PORT").start()
        for addresses in (["0.0.0.0:PORT"], ["127.0.0.2:PORT", "127.0.0.1:PORT"], ["127.0.0.1:PORT", "0.0.0.0:PORT"],
                          ["0.0.0.0:PORT", "127.0.0.1:PORT"], ["127.0.0.1:PORT"]):
            self.reload(node, *addresses)
            self.assertTrue(call(node, "get", ["x"]).ended, addresses)
        self.assertRefused(node, "127.0.0.2")

    def test_a_reload_cannot_take_a_port_from_another_tallyd(self):
        first = self.isolated_node("127.0.0.1:PORT").start()
        self.reload(first, "0.0.0.0:PORT")
        second = self.isolated_node("127.0.0.1:PORT", host=first.host, name="second").start()
        for address in ("127.0.0.1", "0.0.0.0"):
            self.configure(second, f"127.0.0.1:{second.port}", f"{address}:{first.port}")
            offset = len(second.log())
            second.master.send_signal(signal.SIGHUP)
            second.wait_log(r"listening there: tallyd \(pid \d+\); give Tally another port.*\n.*stays", 20, offset)
        call(first, "count", ["first"])
        self.assertEqual(first.total("first"), 1)

    def test_a_caller_queued_at_a_removed_address_is_accepted_by_the_new_worker_if_the_old_one_is_full(self):
        for addresses in (["0.0.0.0:PORT"], ["127.0.0.1:PORT"], ["127.0.0.2:PORT"]):
            with self.subTest(addresses):
                if not self.nodes:
                    node = self.isolated_node("127.0.0.1:PORT", workers=1, fastagi="calls = 1").start()
                with Caller(node) as first, Caller(node, "count", ["x"]) as waiting:
                    first.expect("ANSWER")
                    self.reload(node, *addresses)
                    waiting.expect("SET VARIABLE .*")
                    first.reply()
                    first.expect("STREAM FILE .*")
        self.assertRefused(node, "127.0.0.1")

    def test_a_removed_address_refuses_callers_and_can_be_added_back_while_an_old_worker_is_paused(self):
        node = self.isolated_node("127.0.0.1:PORT", "127.0.0.2:PORT", workers=1).start()
        for _ in range(2):
            old, = node.workers(1)
            os.kill(old, signal.SIGSTOP)
            self.reload(node, "127.0.0.2:PORT")
            self.assertRefused(node, "127.0.0.1")
            self.reload(node, "127.0.0.2:PORT", "127.0.0.1:PORT")
            for _ in range(10):
                self.assertTrue(call(node, "get", ["x"]).ended)
            os.kill(old, signal.SIGCONT)
            eventually(lambda: old not in node.tree(), 10, "the old worker ends")
        self.assertNotRegex(node.log(), "calls are lost")
