"""A node knows where its history begins, whichever node wrote the blocks in its segments."""

import pytest

from support.fetched_history import FetchTest
from support.harness import call, eventually
from support.shifted_clock import DAY, HOUR

pytestmark = pytest.mark.cluster


class HistoryStart(FetchTest):
    def wait_expired(self, node, segment):
        def expired():
            call(self.nodes[0], "count", ["ticks"])
            return not node.files(f"{segment:016}*[dg]")
        eventually(expired, 60, "the segment has expired")

    def test_a_standby_keeps_its_complete_bill_after_a_failover(self):
        pair = active, standby = self.pair()
        self.age(*pair)
        self.elapse(90 * DAY, *pair)
        since = self.clock.now() - 9 * DAY
        self.talk(active, 50)
        self.elapse(22 * DAY, *pair)
        self.end_period(*pair)
        self.wait_expired(standby, 1)
        self.assert_complete(standby, since)
        start = standby.status()["history"]["start_ms"]
        active.stop()
        self.write_segments(standby)
        self.end_period(active.start(), standby)
        self.retire(standby, active)
        for where in standby, standby.back_up("--history", "yes"):
            self.assert_complete(where, since)
            self.assert_complete(where, start // 1000 + 1)
            self.assert_short(where)
        self.assertEqual(standby.status()["history"]["start_ms"], start)

    def test_a_late_backlog_does_not_hide_that_a_call_of_the_bill_has_expired(self):
        pair = busy, quiet = self.pair()
        self.talk(busy)
        self.end_period(*pair)
        quiet.stop()
        self.write_segments(busy, 2)
        busy.stop()
        self.clock.elapse(9 * DAY)
        since = self.clock.now() - 2 * DAY
        self.talk(quiet.start(), 30)
        self.end_period(busy.start(), quiet)
        self.talk(busy)
        self.retire(*pair)
        self.end_period(*pair)
        self.assert_complete(quiet, since)
        self.elapse(72 * DAY, *pair)
        self.wait_expired(quiet, 1)
        self.assert_short(quiet, since)
        self.assert_short(quiet.back_up("--history", "yes"), since)
        self.age(quiet, busy)
        self.assert_short(quiet, since)

    def test_a_start_that_is_stale_damaged_or_absent_hides_no_loss_from_the_bill(self):
        node = self.source()
        self.elapse(72 * DAY, node)
        self.wait_expired(node, 1)
        lost = self.clock.now() - HOUR
        self.age(node)
        self.assert_complete(node, lost)
        start, = node.files("start")
        stale = start.read_bytes()
        self.elapse(72 * DAY, node)
        self.wait_expired(node, 2)
        kept = self.clock.now() - HOUR
        self.talk(node)
        self.end_period(node)
        self.assertNotEqual(start.read_bytes(), stale)
        for change in lambda: start.write_bytes(stale), lambda: start.write_bytes(stale[:-3]), start.unlink:
            node.stop()
            change()
            node.start()
            self.assert_short(node, lost)
            self.assert_complete(node, kept)

    def test_a_hole_in_the_history_does_not_inflate_the_estimate_of_its_growth(self):
        node = self.machine("pbx-1", keep_size="16m").start()
        peer = self.newcomer(node, "pbx-2", keep_size="0")
        self.age(node, peer)
        self.elapse(30 * DAY, node, peer)
        image = node.take_image()
        self.age(peer, node)
        node.roll_back(image)
        node.wait_fetch("no_source")
        self.assertGreater(node.status()["history"]["start_ms"] / 1000, self.clock.now() - DAY)
        self.assertEqual(node.status()["history"]["forecast"]["bytes_per_day"], 0)
