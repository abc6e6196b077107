"""Queries skip the files that log/dates rules out, and have the same results whatever happens to that file."""

import json
import os
from contextlib import contextmanager
from pathlib import Path

from support.call_reports import report
from support.date_index import index_head, index_path, wait_indexed
from support.fetched_history import ROOM, FetchTest
from support.harness import TALLYCTL, eventually, run
from support.releases import last_release_programs
from support.shifted_clock import DAY, HOUR
from support.timed_nodes import NOVEMBER, wait_in_sync


@contextmanager
def damaged(directory, text):
    """Damages the segments and fetched files that have this text, so that a query fails if it reads one."""
    files = {path: data for path in Path(directory).rglob("*")
             if path.suffix in (".log", ".old", ".fetched") and text.encode() in (data := path.read_bytes())}
    assert files, f"no file has {text}"

    def overwrite(new):
        for path, data in files.items():
            with path.open("r+b") as file:
                file.seek(data.index(text.encode()))
                file.write(new.encode())
    overwrite(text.upper())
    try:
        yield
    finally:
        overwrite(text)


class DatesTest(FetchTest):
    def machine(self, name, **log):
        return super().machine(name, **{"keep_time": "700d", **log})

    def pass_days(self, days, node, *peers, mark=""):
        """Fills a segment. A mark has two more around it, so its segment has no other day."""
        self.clock.elapse(days * DAY)
        node.log_other_traffic(4000)
        if mark:
            node.ctl("remember", f"mark={mark}")
            node.log_other_traffic(4000)
        if peers:
            wait_in_sync(node, *peers)

    def settle(self, node, *peers):
        self.retire(node, *peers)
        wait_indexed(node)

    def minutes(self, node, *words):
        done = node.ctl("--json", "bill", *(words or ("--month", "2037-11")))
        self.assertNotIn("fsck", done.stderr)
        return json.loads(done.stdout.splitlines()[-1])["minutes"]

    def report(self, node, call_id, minutes, ago=0, phone=ROOM):
        status = report(node, call_id, minutes * 60, f"minutes,of={phone},per=month", ago=ago)
        self.assertIn(status, ("FINAL", "PROVISIONAL"))


class SingleNode(DatesTest):
    def late_report(self, **log):
        """Returns a node whose November has 3 minutes, of which 2 were reported on the sixth of December."""
        node = self.machine("pbx", **log).start()
        self.report(node, "c1", 1)
        self.clock.set(NOVEMBER + 31 * DAY)
        self.pass_days(1, node, mark="unneeded")
        self.pass_days(3, node)
        self.report(node, "c2", 2, ago=6 * DAY)
        self.report(node, "c3", 4)
        self.pass_days(1, node)
        self.settle(node)
        return node

    def statement(self, node, check=True):
        done = node.ctl("--json", "statement", "minutes", "--month", "2037-11", check=check)
        return done.returncode, sum(row["amount"] for row in map(json.loads, done.stdout.splitlines())
                                    if row["type"] == "call")

    def test_a_late_report_is_found_in_the_archive_without_the_segments_before_it(self):
        os.mkdir(archive := os.path.join(self.folder, "archive"))
        node = self.late_report(archive=archive)
        with damaged(archive, "unneeded"):
            self.assertEqual(self.statement(node), (0, 3))
        with damaged(archive, "id=c2"):
            self.assertEqual(self.statement(node, check=False), (4, 1))
        late, = (path for path in Path(archive).glob("*.log") if b"id=c2" in path.read_bytes())
        late.unlink()
        self.assertEqual(self.statement(node, check=False), (4, 1))

    def test_a_missing_or_damaged_index_changes_no_bill_and_is_rebuilt(self):
        node = self.late_report()
        node.stop()
        intact = index_path(node).read_bytes()
        for data in b"", intact[:-1], intact[:60] + bytes([intact[60] ^ 1]) + intact[61:], None:
            index_path(node).unlink() if data is None else index_path(node).write_bytes(data)
            self.assertEqual(self.minutes(node), 3)
        index_path(node).write_bytes(intact[:-1])
        node.ctl("fsck")
        node.start()
        eventually(lambda: index_path(node).read_bytes() != intact[:-1], 30, "the index is rebuilt")
        index_path(node).unlink()
        self.pass_days(0, node)
        eventually(index_path(node).exists, 30, "the running node rebuilds the index")
        backup = node.back_up("--history", "yes")
        with damaged(node.state, "unneeded"), damaged(backup, "unneeded"):
            self.assertEqual(self.statement(node), (0, 3))
            run(TALLYCTL, "-d", backup, "statement", "minutes", "--month", "2037-11", env=self.env)

    def test_the_index_of_a_log_that_was_rolled_back_hides_no_call(self):
        node = self.machine("pbx").start()
        self.report(node, "c1", 1)
        self.clock.set(NOVEMBER + 31 * DAY)
        self.pass_days(0, node)
        image = node.take_image()
        self.pass_days(0, node, mark="lost")
        wait_indexed(node)
        stale = index_path(node).read_bytes()
        node.roll_back(image)
        self.pass_days(0, node)
        self.report(node, "c2", 2, ago=3 * DAY)
        self.pass_days(0, node, mark="kept")
        node.ctl("checkpoint")
        node.stop()
        index_path(node).write_bytes(stale)
        self.assertEqual(self.statement(node, check=False)[1], 3)
        node.start()
        eventually(lambda: index_path(node).read_bytes() != stale, 30, "the index is rebuilt")
        self.assertEqual(self.statement(node, check=False)[1], 3)

    def test_the_index_catches_up_after_a_downgrade(self):
        node = self.late_report()
        node.restart(last_release_programs())
        self.talk(node, 8)
        self.pass_days(1, node)
        self.retire(node)
        node.ctl("verify")
        node.back_up("--history", "yes")
        node.restart()
        self.assertEqual(self.minutes(node, "--month", "2037-12"), 12)
        wait_indexed(node)
        with damaged(node.state, "unneeded"):
            self.assertEqual(self.statement(node), (0, 3))

    def test_a_first_stay_is_read_from_the_phones_first_record(self):
        node = self.machine("pbx").start()
        self.report(node, "c1", 1)
        self.pass_days(1, node, mark="unneeded")
        self.report(node, "c2", 2, phone="910")
        self.pass_days(1, node)
        self.report(node, "c3", 4, phone="910")
        self.settle(node)
        with damaged(node.state, "unneeded"):
            self.assertEqual([self.minutes(node, "--of", phone, "--stay", "this") for phone in ("910", "911")], [6, 0])
            node.ctl("statement", "--of", "910", "--stay", "this")
            self.assertEqual(node.ctl("bill", "--of", ROOM, "--stay", "this", check=False).returncode, 4)
        key, = (row["key"] for row in map(json.loads, node.ctl("--json", "statement", "minutes", "--of", ROOM)
                                          .stdout.splitlines()) if row["type"] == "call")
        node.ctl("call", key, "--to", "910", "--reason", "wrong room")
        self.assertEqual(self.minutes(node, "--of", "910", "--stay", "this"), 7)

    def test_the_index_forgets_phones_with_erase_history_and_segments_that_are_deleted(self):
        node = self.machine("pbx").start()
        self.report(node, "c1", 1)
        self.pass_days(1, node, mark="old")
        self.settle(node)
        self.assertEqual(index_head(node)[::2], [1, 0])
        node.reload(erase_history="yes")
        eventually(lambda: index_head(node)[2] == 1, 30, "the phones are dropped")
        self.assertEqual(self.minutes(node, "--of", ROOM, "--stay", "this"), 1)
        node.reload(keep_size="0")
        eventually(lambda: index_head(node)[0] > 1, 30, "the deleted segments are dropped")


class Cluster(DatesTest):
    def test_an_old_month_has_a_peers_late_calls_and_needs_no_other_later_segment(self):
        first, second = self.pair()
        self.talk(first, 1)
        wait_in_sync(first, second)
        first.stop()
        self.talk(second, 2)
        second.stop()
        first.start()
        self.pass_days(70, first, mark="unneeded")
        second.start()
        wait_in_sync(first, second)
        self.pass_days(1, first, second)
        self.settle(first, second)
        with damaged(first.state, "unneeded"):
            self.assertEqual(self.minutes(first), 3)
            self.assertEqual(self.minutes(first, "--since", "2037-11-02", "--until", "2037-11-03"), 3)

    def test_an_old_month_has_the_calls_of_a_later_merge_and_its_later_corrections(self):
        office, branch = self.machine("office").start(), self.machine("branch").start()
        self.report(office, "c1", 1)
        self.report(branch, "c2", 2, phone="910")
        self.pass_days(70, office, mark="unneeded")
        branch.join_cluster_of(office, "--merge")
        self.pass_days(40, office, branch, mark="unneeded")
        office.ctl("call", "--add", "--of", "911", "--id", "c3", "--answered", str((NOVEMBER + DAY) * 1000),
                   "--seconds", "240", "--reason", "lost report")
        self.pass_days(1, office, branch)
        self.settle(office, branch)
        self.assertEqual([self.minutes(node) for node in (office, branch)], [7, 7])
        self.assertEqual([self.minutes(office, "--of", phone, "--stay", "this") for phone in ("910", "911")], [2, 4])

    def test_fetched_files_are_skipped_unless_they_have_a_late_report(self):
        source = self.machine("source").start()
        self.report(source, "c1", 1)
        self.clock.set(NOVEMBER + 31 * DAY + HOUR)
        self.pass_days(0, source, mark="unneeded")
        self.clock.elapse(3 * DAY)
        self.report(source, "c2", 2, ago=6 * DAY)
        self.pass_days(2, source)
        self.retire(source)
        node = self.newcomer(source)
        node.wait_fetch("complete")
        wait_in_sync(source, node)

        def statement():
            return node.ctl("--json", "statement", "minutes", "--month", "2037-11").stdout
        index_path(node).unlink(missing_ok=True)
        expected = statement()
        self.assertIn('"call_id":"c2"', expected)
        node.restart()
        eventually(index_path(node).exists, 30, "the index is rebuilt")
        wait_in_sync(source, node)
        with damaged(node.state, "unneeded"):
            self.assertEqual(statement(), expected)
