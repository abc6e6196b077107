"""A node that has caught up from a checkpoint fetches the calls that it skipped."""

import json
import os
import re
import shutil
import time
from pathlib import Path

import pytest

from support.fetched_history import MIB, ROOM, FetchTest, Guests
from support.harness import TALLYD, eventually, run
from support.phones import dial_out
from support.shifted_clock import DAY, HOUR

pytestmark = pytest.mark.cluster


class Replacement(FetchTest):
    def test_a_node_stops_warning_of_old_history_that_every_member_has_deleted(self):
        source = self.source(2, keep_size="0")
        new = self.newcomer(source, keep_time="unlimited")
        new.wait_fetch("no_source")
        self.elapse(32 * DAY, source, new)
        new.wait_fetch("complete")
        self.assert_short(new)
        source.stop()
        new.wait_fetch("no_source")

    def test_a_new_machine_bills_the_open_stay_and_the_month(self):
        lost, survivor = self.pair()
        lost.ctl("check-out", ROOM)
        dial_out(lost, ROOM, {"MONTHLY_MINUTES": "500"}, 40)
        self.age(survivor, lost, calls=False)
        new = self.replace(lost, survivor)
        eventually(lambda: new.ctl("report", "minutes", "--month", "this", check=False).returncode == 0, 60, "a bill")
        self.assertEqual(json.loads(new.ctl("--json", "report", "minutes", "--month", "this").stdout)["amount"], 40)
        self.assertEqual(new.ctl("get", "minutes", "--of", ROOM).stdout, "40\n")
        self.assertTrue(new.files())
        done = new.ctl("check-out", ROOM)
        self.assertIn("40 to bill", done.stdout)
        self.assertNotRegex(done.stdout + done.stderr, "may lack|still arriving")

    def test_both_machines_are_replaced_during_calls_and_every_node_and_backup_has_the_bill(self):
        lost, survivor = self.pair()
        for _ in range(2):
            self.talk(survivor)
            self.age(lost, survivor)
            with Guests(self, survivor):
                self.wait_fetched(new := self.replace(lost, survivor))
            self.talk(new)
            self.end_period(survivor, new)
            for node in survivor, new:
                self.assert_complete(node)
                self.assert_complete(node.back_up("--history", "yes"))
                self.assertEqual(int(node.ctl("get", "minutes", "--of", ROOM).stdout),
                                 sum(entry.minutes for entry in self.ledger))
            lost, survivor = survivor, new

    @pytest.mark.sanitized
    @pytest.mark.threads
    def test_a_member_that_is_rolled_back_to_an_old_image_bills_its_own_later_calls(self):
        pair = other, node = self.pair()
        self.talk(node)
        image = node.take_image()
        self.elapse(DAY, *pair)
        self.talk(other)
        self.age(node, other)
        node.roll_back(image)
        self.wait_fetched(node)
        node.ctl("verify")

    def test_a_member_of_a_static_cluster_gets_its_bill_back_after_it_lost_its_log(self):
        pair = first, second = self.machine("a"), self.machine("b")
        for node, peer in pair, reversed(pair):
            key = re.search(r"(?m)^key +(\w{64})$", run(TALLYD, "-c", peer.conf, "-k").stdout)[1]
            node.peer_sections = f"[peer {peer.name}]\naddress = 127.0.0.1:{peer.peer_port}\nkey = {key}\n"
        for node in pair:
            node.configure()
            node.launch()
        self.end_period(*pair)
        self.age(second, first)
        second.kill()
        shutil.rmtree(second.file("log"))
        first.stop()
        second.launch()
        eventually(lambda: "catching up" in second.ctl("status", check=False).stdout, 30, "the node waits for its peer")
        self.assertEqual(self.bill(second).code, 4)
        first.start()
        self.wait_fetched(second)

    def test_exports_include_fetched_counts_but_a_cursor_declares_them_missing(self):
        source = self.machine("source").start()
        for _ in range(3):
            source.ctl("count", "tickets")
        self.age(source)
        self.wait_fetched(new := self.newcomer(source))
        new.ctl("count", "tickets")
        self.end_period(source, new)
        for command, count in ("export --counter tickets", 4), ("log --counter tickets", 4), ("log --all", None):
            ours, theirs = (sorted(node.ctl("--json", *command.split()).stdout.splitlines()) for node in (new, source))
            self.assertEqual((ours, len(ours)), (theirs, count or len(theirs)), command)
        done = new.ctl("--json", "log", "--counter", "tickets", "--limit", "9", "--since", "1d", check=False)
        self.assertEqual((done.returncode, len(done.stdout.splitlines())), (4, 1), done.stderr)


class GapsOfTheSource(FetchTest):
    def assert_gap_travels(self, source, warning):
        """The source lacks calls of the ledger. So do a newcomer, and a later one that fetches from the newcomer."""
        self.elapse(DAY, source)
        since = self.clock.now() - HOUR
        self.age(source)
        known = self.assert_short(source)
        for name in "second", "third":
            new = self.newcomer(source, name)
            eventually(lambda: self.bill(new).calls == known.calls, 60, "the source's calls have arrived")
            new.wait_fetch("complete")
            new.ctl("cluster", "remove", source.name)
            new.restart()
            for where in new, new.back_up("--history", "yes"):
                self.assertRegex(self.assert_short(where).warnings, warning)
                self.assert_complete(where, since)
            source = new

    def test_a_bill_declares_the_calls_that_the_source_lost_in_a_restore(self):
        source = self.source()
        backup = source.back_up("--history", "yes")
        self.elapse(HOUR, source)
        self.talk(source, 30)
        self.elapse(HOUR, source)
        source.kill()
        source.restore(backup)
        self.assert_gap_travels(source.start(), "restor")

    def test_a_bill_declares_the_calls_that_the_source_took_before_it_joined(self):
        first, source = self.machine("first").start(), self.machine("source").start()
        self.talk(first)
        self.talk(source, 30)
        self.clock.elapse(HOUR)
        source.join_cluster_of(first, "--drop")
        source.ctl("cluster", "remove", first.name)
        self.assert_gap_travels(source, "join")

    def test_a_bill_declares_the_calls_that_have_expired_at_the_source(self):
        source = self.source(keep_time="31d")
        self.elapse(40 * DAY, source)
        since = self.clock.now() - DAY
        self.age(source)
        eventually(lambda: len(source.files("*.old")) == 1, 30, "the first segment has expired")
        new = self.newcomer(source)
        self.wait_complete(new, since)
        self.assertNotIn("still arriving", eventually(
            lambda: new.fetch()["state"] in ("no_source", "complete") and self.assert_short(new)).warnings)
        self.assertEqual(self.bill(new).calls, self.bill(source).calls)


@pytest.mark.full_suite
class GapsInACluster(FetchTest):
    def test_a_rolled_back_node_inherits_no_gap_from_before_its_image(self):
        node, other = self.machine("first").start(), self.machine("other").start()
        self.talk(node)
        self.talk(other)
        self.ledger.pop()
        other.join_cluster_of(node, "--drop")
        self.elapse(DAY, node, other)
        self.talk(other)
        self.elapse(HOUR, node, other)
        image = node.take_image()
        self.age(other, node)
        node.roll_back(image)
        self.wait_fetched(node)
        self.assertEqual(self.bill(other).code, 4)

    def test_a_replacement_warns_of_the_time_that_the_lost_machine_was_out_of_contact(self):
        lost, survivor = self.pair()
        self.age(survivor, lost)
        lost.kill()
        self.clock.elapse(DAY)
        self.wait_fetched(new := self.replace(lost, survivor))
        self.end_period(survivor, new)
        self.assertIn("removed was out of contact", self.bill(new).warnings)

    def test_a_newcomer_learns_of_a_restore_that_only_one_of_its_peers_knows(self):
        restored = self.machine("restored").start()
        self.talk(restored)
        backup = restored.back_up("--history", "yes")
        self.elapse(HOUR, restored)
        self.talk(restored)
        self.elapse(HOUR, restored)
        restored.kill()
        restored.restore(backup)
        unaware = self.newcomer(restored.start(), "unaware")
        self.age(restored, unaware)
        aware = self.newcomer(restored, "aware")
        aware.wait_fetch("complete")
        unaware.ctl("cluster", "remove", restored.name)
        new = self.newcomer(unaware)
        new.wait_fetch("complete")
        self.assertIn("restored from a backup", self.assert_short(new).warnings)

    def test_a_rollback_does_not_cut_the_history_to_that_of_a_peer_that_keeps_less(self):
        node = self.machine("billing", keep_time="31d").start()
        other = self.newcomer(node, keep_time="10d")
        self.talk(node)
        node.restart()
        self.age(node, other)
        self.elapse(20 * DAY, node, other)
        since = self.clock.now() - DAY
        self.age(node, other)
        self.elapse(20 * DAY, node, other)
        eventually(lambda: len(node.files("*.old")) == 1 and not other.files("*.old"), 30, "segments have expired")
        image = node.take_image()
        self.age(other, node)
        node.roll_back(image)
        self.wait_complete(node, since)
        self.assert_short(other, since)


@pytest.mark.full_suite
class AtRest(FetchTest):
    def assert_no_rescans(self, *nodes):
        """Hours pass, and each jump of the clock also makes the nodes reconnect."""
        def bytes_read():
            return [int(Path(f"/proc/{node.state_pid()}/io").read_text("ascii").split()[1]) for node in nodes]

        def pass_hours(rounds):
            for _ in range(rounds):
                self.elapse(2 * HOUR, *nodes)
                time.sleep(0.5)  # Nothing signals that a scan has not begun.

        pass_hours(2)
        before = bytes_read()
        pass_hours(4)
        self.assertLess(max(after - earlier for after, earlier in zip(bytes_read(), before)), MIB // 2)

    def test_nodes_that_lack_nothing_do_not_rescan_their_logs(self):
        source = self.source(2)
        self.wait_fetched(new := self.newcomer(source))
        self.age(source, new)
        self.assert_no_rescans(source, new)

    def test_nodes_that_cannot_help_each_other_do_not_rescan_their_logs(self):
        source = self.source(3)
        source.stop()
        os.unlink(source.files("*.old")[0])
        new = self.newcomer(source.start())
        self.age(source, new)
        self.assertGreater(new.wait_fetch("no_source")["missing_blocks"], 0)
        self.assert_no_rescans(source, new)
        self.assert_short(new)
        new.ctl("status")
