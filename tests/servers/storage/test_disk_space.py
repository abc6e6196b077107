"""Low disk space deletes no history, and a node warns before its own log fills the disk."""

import json
import os
import shutil
from contextlib import contextmanager, suppress
from pathlib import Path

from support.fetched_history import MIB, ROOM, FetchTest
from support.harness import ServerTest, call, eventually, free_port, run
from support.http_api import api_settings, request, token, wait_serving
from support.monitored_node import unwrap
from support.shifted_clock import DAY


@contextmanager
def other_files(disk, free):
    """Another program takes all of the disk but so many bytes."""
    path = Path(disk, "recordings")
    with path.open("wb") as file:
        os.posix_fallocate(file.fileno(), 0, shutil.disk_usage(disk).free - free)
    yield
    path.unlink()


class DiskTest(FetchTest):
    def node_on(self, disk, **log):
        return self.machine("pbx", disk=disk, keep_time="unlimited", **log).start()

    def write_until_refused(self, node):
        def is_refused():
            for rows in 600, 60, 6:
                with suppress(AssertionError):
                    node.log_other_traffic(rows)
            return any(call(node, "count", ["ticks"]).variables["TALLY_STATUS"] == "UNAVAILABLE" for _ in range(20))
        eventually(is_refused, 90, "counts are refused")
        self.assertIn("the disk is full", node.ctl("status", check=False).stdout)

    def wait_counting(self, node):
        eventually(lambda: not node.status()["full"] and
                   call(node, "count", ["ticks"]).variables["TALLY_STATUS"] == "FINAL", 60, "the node counts")


class FullDisk(DiskTest):
    def check_that_no_bill_changes(self, **log):
        def bills():
            return [json.loads(node.ctl("--json", *command.split()).stdout.splitlines()[-1])["to_bill"]
                    for command in ("bill --month this", f"bill --of {ROOM} --stay last")]

        disk = self.small_disk(48 * MIB)
        node = self.node_on(disk, **log)
        self.age(node, segments=3)
        node.ctl("check-out", ROOM)
        minutes, segments = sum(entry.minutes for entry in self.ledger), node.files("*.old")
        self.assertEqual((bills(), len(segments) >= 2), ([minutes] * 2, True))
        with other_files(disk, free=0):
            self.write_until_refused(node)
            self.assertEqual(bills(), [minutes] * 2)
        self.wait_counting(node)
        self.assertEqual((bills(), node.files("*.old")[:len(segments)]), ([minutes] * 2, segments))
        node.restart()
        self.assert_complete(node)

    def test_no_bill_changes_when_another_program_fills_the_disk_and_frees_it(self):
        self.check_that_no_bill_changes()

    def test_a_keep_size_does_not_make_the_history_expendable(self):
        self.check_that_no_bill_changes(keep_size="1g")

    def test_fetched_history_stays_too(self):
        disk = self.small_disk(2048 * MIB)
        source = self.source(2)
        self.wait_fetched(new := self.newcomer(source, disk=disk))
        files = new.files()
        run("mount", "-o", f"remount,size={shutil.disk_usage(disk).used + 8 * MIB}", disk)
        self.age(source, new)
        new.restart()
        new.wait_fetch("complete")
        self.assertEqual(new.files(), files)
        self.wait_complete(new)

    def test_a_node_with_over_a_gibibyte_of_history_leaves_256_mib_free(self):
        disk = self.small_disk(300 * MIB)
        node = self.node_on(disk)
        self.age(node, segments=2)
        run("mount", "-o", f"remount,size={200 * MIB}", disk)
        self.write_segments(node, 3)
        node.stop()
        with node.files("*.old")[0].open("r+b") as file:
            # The node bisects a segment for its first empty page, so this sparse file counts as full.
            low, pages = 1, 1 << 18
            while low < pages:
                low = (low + pages) // 2 + 1
                os.pwrite(file.fileno(), b"x" * 4096, (low - 1) * 4096)
        node.start()
        self.write_until_refused(node)
        self.assertGreater(shutil.disk_usage(disk).free, 180 * MIB)
        node.stop()
        node.launch()
        eventually(lambda: node.status().get("full"), 30, "the node starts below the floor")
        run("mount", "-o", f"remount,size={300 * MIB}", disk)
        self.wait_counting(node)


class Forecast(DiskTest):
    def setUp(self):
        super().setUp()
        self.disk, self.port = self.small_disk(48 * MIB), free_port()
        self.pbx = self.machine("pbx", disk=self.disk, keep_time="unlimited")
        self.pbx.peer_sections = api_settings(self.port, token("all", read="*", nodes="read"))
        self.pbx.configure()
        self.pbx.start()
        wait_serving(self.port)
        self.pbx.log_other_traffic(1200)

    def live_days(self, days, rows):
        """Each row logs about 300 bytes."""
        samples = Path(self.pbx.state, "log-growth")
        for _ in range(days):
            before = eventually(lambda: samples.exists() and samples.read_bytes(), 30, "the first sample")
            self.pbx.log_other_traffic(rows)
            self.clock.elapse(DAY)
            eventually(lambda: samples.read_bytes() != before, 30, "the day's sample")

    def forecast(self):
        return self.pbx.status()["history"]["forecast"]

    def warnings(self):
        """Returns the text of status, doctor and the console's notices, if it has the warning."""
        notices = request(self.port, "GET", "/v1/status", secret="secret-of-all").json["notices"]
        texts = [self.pbx.ctl(command, check=False).stdout for command in ("status", "doctor")] + [json.dumps(notices)]
        return [unwrap(text) for text in texts if "will fill the disk" in unwrap(text)]

    def test_the_nodes_own_rate_raises_the_warning_everywhere_until_a_limit_is_set(self):
        self.live_days(2, 5000)
        self.pbx.restart()
        wait_serving(self.port)
        self.live_days(1, 5000)
        forecast = self.forecast()
        self.assertAlmostEqual(forecast["bytes_per_day"], 5000 * 280, delta=300000)
        self.assertAlmostEqual(forecast["days_left"], shutil.disk_usage(self.disk).free / forecast["bytes_per_day"],
                               delta=4)
        self.assertEqual(["another disk" in text and "keep-size" in text for text in self.warnings()], [True] * 3)
        eventually(lambda: 0 < self.pbx.metric("full_in_seconds", "disk") < 30 * DAY, 30, "the alert's metric")
        for directory, is_shared in (self.disk, True), (self.folder, False):
            self.pbx.ctl("backup", "--keep", "7", os.path.join(directory, "backups"))
            self.assertEqual(["and its backups" in text for text in self.warnings()], [is_shared] * 3)
        self.pbx.reload(keep_size="8m")
        eventually(lambda: not self.warnings(), 30, "the warning ends")

    def test_one_large_import_raises_no_warning(self):
        self.live_days(1, 20000)
        self.assertEqual(self.warnings(), [])
        self.live_days(3, 100)
        self.live_days(1, 20000)
        self.assertEqual(self.warnings(), [])
        self.assertGreater(self.forecast()["days_left"], 100)


class UnknownSize(ServerTest):
    def test_a_file_system_that_reports_no_size_is_not_full(self):
        disk = self.small_disk(0)
        node = self.node(state=f"{disk}/state").start()
        self.assertEqual(call(node, "count", ["hits"]).number, 1)
        node.ctl("backup", "--keep", "1", f"{disk}/backups")
        self.assertIn("reports no size", node.ctl("status").stdout)
        self.assertNotIn("free up", node.ctl("doctor", check=False).stdout)
