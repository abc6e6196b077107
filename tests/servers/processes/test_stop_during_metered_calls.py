"""A stopping node takes the counts of its running calls for 60 s, or for drain-time if that is longer.
A restart does not wait for them."""

import os
import signal
import uuid

import pytest

from support.call_reports import report
from support.fake_systemd import Manager, SystemdNode
from support.guards import allowed
from support.harness import Caller, ServerTest, eventually, seconds
from support.shifted_clock import files_with

QUOTA = "minutes,of=201,per=month"
FOREVER = "drain-time = 24h"  # No test could wait for this time.
WAITING = "until the metered calls are counted"


class MeteredCall:
    def __init__(self, node):
        self.node, self.id = node, f"c{uuid.uuid4()}"

    def allowed(self, elapsed):
        return allowed(self.node, f":meter,{QUOTA},unit=60,id={self.id},details=/1798800000.1", elapsed)

    def hang_up(self, minutes):
        assert report(self.node, self.id, 60 * minutes, QUOTA, cdr="1798800000.1") == "FINAL"


def answer_call(node):
    """Returns a call that has a lease. The state process publishes that before it reads a further request."""
    node.ctl("count", "first")  # A new node keeps leases in memory until it has a log.
    call = MeteredCall(node)
    call.allowed(5)
    node.ctl("get", "first")
    return call


def begin_stop(node):
    start = len(node.log())
    node.master.send_signal(signal.SIGTERM)
    node.wait_log(WAITING, start=start)


def minutes(node):
    return int(node.ctl("get", "minutes", "--of", "201", "--per", "month").stdout)


class Stop(ServerTest):
    def assertExits(self, node):
        self.assertEqual(node.master.wait(seconds(30)), 0)

    def test_the_node_serves_until_all_its_calls_are_counted(self):
        node = self.node(fastagi=FOREVER).start()
        calls = answer_call(node), answer_call(node)
        begin_stop(node)
        for call in calls:
            self.assertIsNotNone(call.allowed(35))
            call.hang_up(2)
        self.assertExits(node)
        self.assertEqual(minutes(node.start()), 4)

    def test_a_call_that_outlasts_drain_time_is_counted(self):
        node = self.node(fastagi="drain-time = 0s").start()
        call = answer_call(node)
        begin_stop(node)
        self.assertIn("serving for up to 60 s", node.log())
        self.assertIsNotNone(call.allowed(35))
        call.hang_up(1)
        self.assertExits(node)
        self.assertEqual(minutes(node.start()), 1)

    def test_a_longer_drain_time_extends_the_wait(self):
        node = self.node(fastagi="drain-time = 61s").start()
        call = answer_call(node)
        begin_stop(node)
        self.assertIn("serving for up to 61 s", node.log())
        call.hang_up(1)

    @pytest.mark.long
    def test_the_wait_ends_after_a_minute(self):
        node = self.node().start()
        answer_call(node)
        begin_stop(node)
        self.assertEqual(node.master.wait(60 + seconds(20)), 0)

    def test_a_session_that_begins_during_the_wait_is_not_dropped(self):
        node = self.node(fastagi=FOREVER).start()
        call = answer_call(node)
        begin_stop(node)
        with Caller(node) as caller:
            caller.expect("ANSWER")
            call.hang_up(1)
            node.wait_log("accepting no more calls")
            caller.reply()
            caller.expect("STREAM FILE .*")
        self.assertExits(node)

    def test_a_second_signal_ends_both_waits(self):
        node = self.node(fastagi=FOREVER).start()
        answer_call(node)
        with Caller(node) as caller:
            caller.expect("ANSWER")
            begin_stop(node)
            node.stop()

    def test_the_service_manager_is_asked_for_more_time(self):
        node = self.node(fastagi=FOREVER)
        self.addCleanup((manager := Manager(os.path.join(node.folder, "notify"))).close)
        node.env = manager.env
        answer_call(node.start())
        begin_stop(node)
        self.assertEqual(manager.patience(), 60)

    def test_a_restart_does_not_wait_but_a_stop_right_after_it_does(self):
        self.nodes.append(node := SystemdNode(os.path.join(self.folder, "n"), fastagi=FOREVER))
        call = answer_call(node.start())
        eventually(lambda: files_with(node.state, "id=1798800000.1"), 30, "the lease is logged")
        node.restart()
        self.assertNotIn(WAITING, node.log())
        node.ctl("get", "first")
        begin_stop(node)
        call.hang_up(1)
        self.assertExits(node)
