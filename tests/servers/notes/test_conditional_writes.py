"""Tests that a refused conditional write has no effect on a real cluster, and that a FINAL one is not lost."""

import os
import time
from concurrent.futures import ThreadPoolExecutor

import pytest

from support.cluster import Cluster, Networked
from support.contended_note import CLIENTS, increment_concurrently
from support.harness import BUILD, eventually
from support.models.history_checker import UNSET
from support.models.history_recorder import Client, History, wait_final_writes

pytestmark = pytest.mark.cluster


def wait_for_value(client, key, value, limit_s):
    """Gives an undecided value time to appear, as it would on a faulty node."""
    deadline = time.monotonic() + limit_s
    while client.recall(key).value != value and time.monotonic() < deadline:
        time.sleep(0.005)


class RefusedWrites(Networked):
    def clients(self, count):
        """Starts a cluster, and returns one client for each node."""
        self.history = History(self.hosts(count))
        clients = [Client(self.history, node) for node in self.nodes]
        for client in clients:
            self.addCleanup(client.close)
        return clients

    def store(self, client, key):
        """Makes a FINAL write, and returns its value."""
        wait_final_writes(self.nodes)
        eventually(lambda: client.write(key, self.history.unique()).status == "FINAL", 60, "a FINAL write")
        return self.history.operations[-1].value

    def write_over_an_undecided_value(self, late_fails):
        first, second = self.clients(2)
        # The round trip is just below the timeout for a lock, and then above it.
        for key, delay in ("a", 0.45), ("b", 0.6):
            old = self.store(first, key)
            self.net.all(delay=delay)
            with ThreadPoolExecutor() as pool:
                undecided = pool.submit(first.write, key, "first", old, late_fails=True)
                wait_for_value(second, key, "first", 2)
                second.write(key, "second", "first", late_fails)
            undecided.result()
            self.net.all(delay=0)
        self.history.verify(self.folder)

    def test_two_overlapping_refused_writes_leave_the_old_value(self):
        self.write_over_an_undecided_value(late_fails=True)

    def test_a_plain_conditional_write_is_not_built_on_a_refused_one(self):
        self.write_over_an_undecided_value(late_fails=False)

    def test_nothing_is_built_on_the_loser_of_a_race_at_a_node_that_lacks_the_winner(self):
        first, second, third = self.clients(3)
        for key in "ab":
            old = self.store(first, key)
            self.net.link(first.node.host, third.node.host, cut=True)
            self.net.way(first.node.host, second.node.host, delay=0.1)
            with ThreadPoolExecutor() as pool:
                winner = pool.submit(first.write, key, "winner", old)
                time.sleep(0.02)  # The second write begins while the first is in transit.
                second.write(key, "loser", old)
                third.write(key, "last", "loser")
            winner.result()
            self.net.all(delay=0, cut=False)
        self.history.verify(self.folder)

    def test_a_refused_write_does_not_displace_a_final_one_behind_a_cut_link(self):
        first, second, third = self.clients(3)
        for key in "abc":
            old = self.store(first, key)
            self.net.link(first.node.host, third.node.host, cut=True)
            first.write(key, "refused", old, late_fails=True)
            # The second node relays the write to the third, and its outcome about half a second later.
            wait_for_value(second, key, old, 1.5)
            wait_for_value(third, key, "refused", 1.5)
            second.write(key, "final", old, late_fails=True)
            third.write(key, "last", third.recall(key).value, late_fails=True)
            self.net.all(cut=False)
        self.history.verify(self.folder)

    def test_a_refused_write_at_a_node_that_was_down_for_days_does_not_revive_a_deleted_note(self):
        first, second = self.clients(2)
        voucher = self.store(first, "voucher")
        second.node.stop()
        self.assertEqual(first.write("voucher", UNSET).status, "PROVISIONAL")
        first.node.ctl("remember", "brief=1", "--for", "2d")
        first.node.stop()
        first.close()
        for node in self.nodes:
            node.env = dict(os.environ, LD_PRELOAD=os.path.join(BUILD, "bin", "fake_clock.so"),
                            FAKE_CLOCK_OFFSET=str(3 * 86400))
        first.node.start()
        time.sleep(8)  # Garbage collection gets time to drop the tombstone, which no client can observe.
        self.assertNotIn("brief", first.node.ctl("notes").stdout, "the clock has advanced")
        self.net.all(cut=True)
        second.node.start()
        self.assertEqual(second.write("voucher", "used", voucher, late_fails=True).status, "UNAVAILABLE")
        self.net.all(cut=False)
        self.history.verify(self.folder)
        self.assertEqual(first.write("voucher", "used", voucher, late_fails=True).status, "DENIED")


class ContendedNote(Cluster):
    def check_increments(self, late_fails):
        """On a loaded machine, a node may miss a deadline. Such a round must still be consistent with its
        responses, and is then repeated."""
        nodes, times = self.cluster(3), 10
        for attempt in range(10):
            _, statuses, values = increment_concurrently(nodes, f"balance{attempt}", times, late_fails)
            self.assertEqual(len(values), 1, "the nodes converge")
            self.assertIn(values.pop(), range(statuses["FINAL"], CLIENTS * times + 1), statuses)
            if statuses["FINAL"] == CLIENTS * times:
                return
        self.fail(f"every round had PROVISIONAL or UNKNOWN increments on a healthy cluster: {statuses}")

    def test_concurrent_increments_are_exact(self):
        self.check_increments(late_fails=False)

    def test_concurrent_increments_with_late_fail_are_exact(self):
        self.check_increments(late_fails=True)
