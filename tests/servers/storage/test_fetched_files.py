"""Fetched history is limited, archived, erased, verified and backed up like a node's own."""

import json
import os
import tempfile
from pathlib import Path

import pytest

from support.fetched_history import MIB, FetchTest
from support.harness import TALLYCTL, call, eventually, run
from support.shifted_clock import DAY, HOUR, files_with
from support.state_files import flip

pytestmark = pytest.mark.cluster

NUMBER = "12025550142"
ERASING = {"keep_time": "20d", "erase_history": "yes"}


def size_of(paths):
    return sum(path.stat().st_size for path in paths)


class Limits(FetchTest):
    def assert_healthy(self, node):
        node.ctl("status")
        self.assertEqual(node.metric("cut_short"), 0)

    def test_keep_size_limits_the_fetch_to_the_newest_calls_and_raising_it_fetches_more(self):
        new = self.newcomer(self.source(4), keep_size="0")
        missing = new.wait_fetch("keep_size")["missing_blocks"]
        self.assertEqual(new.files(), [])
        self.assertNotIn("still arriving", self.assert_short(new).warnings)
        eventually(lambda: new.metric("missing_blocks") == missing > 0, 30, "the metric shows the missing blocks")
        self.assertRegex(new.ctl("status").stdout, r"(?ms)^fetch  .*keep-size")

        new.reload(keep_size="3m")
        eventually(new.files, 60, "the fetch begins")
        self.assertIn(new.wait_fetch("keep_size")["missing_blocks"], range(1, missing))
        self.assertLessEqual(size_of(new.files()), 3 * MIB)
        calls = self.assert_short(new).calls
        self.assertCountEqual(dict(calls), [entry.call_id for entry in self.ledger[-len(calls):]])
        self.assert_healthy(new)

        new.reload(keep_size="1g")
        self.wait_fetched(new)
        eventually(lambda: [new.metric(name) for name in ("missing_blocks", "fetching", "fetched_bytes")] ==
                   [0, 0, size_of(new.files())], 30, "the metrics show a finished fetch")
        new.reload(keep_size="0")
        eventually(lambda: not new.files(), 30, "the files are deleted")
        self.assert_short(new)

    @pytest.mark.full_suite
    def test_fetched_files_give_way_to_the_nodes_own_segments(self):
        source = self.source(2)
        self.wait_fetched(new := self.newcomer(source, keep_size="4m"))
        self.elapse(DAY, source, new)
        since = self.clock.now() - HOUR
        self.age(source, new, segments=3)
        # The unused end of a segment does not count, and an import's block is up to a fifth of one.
        eventually(lambda: new.fetch()["bytes"] <= (4 - 3 * 0.8) * MIB, 30, "fetched files are deleted")
        new.wait_fetch("keep_size")
        self.assertEqual(len(new.files("*.old")), 3)
        self.assert_complete(new, since)
        self.assert_short(new)
        self.assert_healthy(new)

    @pytest.mark.full_suite
    def test_the_fetch_takes_half_of_the_free_space_above_a_gibibyte_and_continues_when_there_is_more(self):
        disk = self.small_disk((1024 + 8) * MIB)
        new = self.newcomer(self.source(5), disk=disk)
        new.wait_fetch("free_space")
        space = os.statvfs(disk)
        self.assertIn(size_of(new.files()), range(1, space.f_bavail * space.f_frsize - 1024 * MIB))
        self.assert_short(new)
        self.assert_healthy(new)
        run("mount", "-o", "remount,size=2g", disk)
        self.wait_fetched(new)

    @pytest.mark.full_suite
    def test_fetched_files_expire_and_are_not_fetched_again(self):
        source = self.source(keep_time="400d")
        self.wait_fetched(new := self.newcomer(source))
        self.age(source, new)
        self.elapse(72 * DAY, source, new)
        eventually(lambda: self.talk(source) and not new.files() + new.files("*.old"), 60, "the history has expired")
        new.restart()
        self.assertEqual(new.wait_fetch("complete")["blocks"], 0)
        self.assert_short(new)


class Archives(FetchTest):
    @pytest.mark.full_suite
    def test_history_comes_from_an_archive_moves_to_one_and_is_passed_on_from_there(self):
        first, second = (tempfile.mkdtemp(dir=self.folder) for _ in range(2))
        source = self.source(2, archive=first)
        self.wait_fetched(new := self.newcomer(source, archive=second))
        new.ctl("cluster", "remove", source.name)
        self.age(new)
        eventually(lambda: not new.files(), 30, "the fetched files have left the state directory")
        self.assertTrue(any(Path(second).rglob("*.fetched")))
        self.assert_complete(new)
        new.restart()
        self.assertEqual(new.wait_fetch("complete")["missing_blocks"], 0)
        self.wait_fetched(self.newcomer(new, "third"))

    @pytest.mark.full_suite
    def test_history_beyond_keep_size_is_archived(self):
        new = self.newcomer(self.source(4), archive=tempfile.mkdtemp(dir=self.folder), keep_size="2m")
        self.wait_complete(new)
        eventually(lambda: new.fetch()["state"] == "complete" and len(new.files()) <= 3, 30, "files are archived")
        self.assert_complete(new)

    def test_the_fetch_leaves_room_in_a_small_archive_and_continues_when_there_is_more(self):
        archive, source = self.small_disk(8 * MIB), self.source(6)
        new = self.newcomer(source, archive=archive, keep_size="2m")
        new.wait_fetch("archive_space")
        self.assertRegex(" ".join(new.ctl("status").stdout.split()), "fetch .*the archive's free space")
        self.assert_short(new)

        self.age(source, new)
        eventually(lambda: not new.files(), 30, "the fetched files have followed their segment")
        new.restart()
        new.wait_fetch("archive_space")
        self.assertIn(size_of(new.files()) + size_of(Path(archive).rglob("*.fetched")), range(1, 2 * MIB + 1))
        self.assertTrue(any(Path(archive).rglob("*.log")))
        new.ctl("status")

        run("mount", "-o", "remount,size=2g", archive)
        self.wait_fetched(new)


class Erasure(FetchTest):
    def pass_days(self, days, *nodes):
        for _ in range(days):
            self.elapse(DAY, *nodes)
            for node in nodes:
                call(node, "count", ["ticks"])
                eventually(lambda: not node.status()["busy"], 30, "the node is idle")

    def source_with_a_forgotten_number(self, **settings):
        """The number is ten days old, and only in retained segments."""
        source = self.machine("source", **settings).start()
        call(source, "remember", [f"callback={NUMBER}"])
        call(source, "forget", ["callback"])
        self.age(source)
        self.pass_days(10, source)
        self.age(source)
        self.assertEqual({Path(path).suffix for path in files_with(source.state, NUMBER)}, {".old"})
        return source

    def test_a_fetched_file_spans_at_most_a_day_so_a_later_call_does_not_delay_erasure(self):
        source = self.machine("source").start()
        call(source, "remember", [f"callback={NUMBER}"])
        call(source, "forget", ["callback"])
        self.elapse(DAY + 60, source)
        call(source, "count", ["faxes", "of=next-day", "per=month"])
        self.age(source)
        self.wait_fetched(new := self.newcomer(source, **ERASING))
        earlier, later = ({path for path in new.files() if text.encode() in path.read_bytes()}
                          for text in (NUMBER, "next-day"))
        self.assertTrue(earlier and later)
        self.assertEqual(earlier & later, set())

    def test_an_erasing_node_sends_no_history_to_one_that_would_keep_it(self):
        source, new = self.source_with_a_forgotten_number(**ERASING), self.machine("new").start()
        self.assertIn("erase-history", self.join(new, source))
        new.wait_fetch("peer_erases")
        self.assertIn("erase-history", new.ctl("status").stdout)
        self.assertEqual(new.files() + files_with(new.state, NUMBER), [])
        self.assertNotIn("still arriving", self.assert_short(new).warnings)
        new.reload(**ERASING)
        self.wait_fetched(new)

    @pytest.mark.full_suite
    def test_a_fetched_number_is_erased_by_the_deadline_of_its_call_and_does_not_return(self):
        source = self.source_with_a_forgotten_number()
        since = self.clock.now() - HOUR
        self.wait_fetched(new := self.newcomer(source, **ERASING))
        self.assertTrue(files_with(new.state, NUMBER))
        self.assertEqual(files_with(new.back_up(), NUMBER), [])
        self.elapse(15 * DAY, source, new)
        self.pass_days(2, source, new)  # The deadline is a week after keep-time.
        eventually(lambda: not files_with(new.state, NUMBER), 30, "the number is erased")
        new.restart()
        new.wait_fetch("complete")
        self.assertEqual(files_with(new.state, NUMBER), [])
        self.assert_complete(new, since)
        self.assert_short(new)

    @pytest.mark.full_suite
    def test_an_erasing_node_fetches_nothing_that_is_past_its_deadline(self):
        source = self.source_with_a_forgotten_number()
        new = self.newcomer(source, keep_time="2d", erase_history="yes")
        self.wait_complete(new, self.clock.now() - DAY)
        new.wait_fetch("complete")
        self.assertEqual(files_with(new.state, NUMBER), [])


class Backups(FetchTest):
    def test_nightly_backups_share_fetched_files_and_restore_the_bill_without_a_peer(self):
        source = self.source()
        self.wait_fetched(new := self.newcomer(source))
        new.ctl("cluster", "remove", source.name)
        nightly = "--json", "backup", "--with-key", "--keep", "7", os.path.join(self.folder, "nightly")
        backups = [json.loads(new.ctl(*nightly).stdout)["backup"] for _ in range(2)]
        first, second = ({path.stat().st_ino for path in Path(each).rglob("*.fetched")} for each in backups)
        self.assertEqual((len(first), first), (len(new.files()), second))
        run(TALLYCTL, "-d", backups[1], "verify")
        without = new.back_up("--history", "no")
        self.assertEqual(list(Path(without).rglob("*.fetched")), [])
        self.assert_short(without)
        new.kill()
        new.restore(backups[1])
        self.assert_complete(new.start())

    def test_verify_names_a_damaged_file_which_is_fetched_again_once_it_is_deleted(self):
        self.wait_fetched(new := self.newcomer(self.source()))
        new.ctl("verify")
        damaged = max(new.files(), key=os.path.getsize)
        flip(damaged, damaged.stat().st_size // 2)
        done = new.ctl("verify", check=False)
        self.assertEqual(done.returncode, 1)
        self.assertIn(damaged.name, done.stdout + done.stderr)
        self.assertEqual(self.bill(new).code, 4)
        damaged.unlink()
        self.wait_fetched(new)
        new.ctl("verify")
