"""Tests that history is deleted only for a reason that the operator can see, whichever setting of [log] changes."""

import glob
import json
import os
import re
import signal

from support.harness import TALLYCTL, ServerTest, call, eventually, run
from support.monitored_node import MonitoredNode
from support.shifted_clock import DAY, HOUR, ShiftedClock

START = 2119600000  # March 2037
MIB = 1 << 20
SETTINGS = {"segment-size": "1m", "checkpoint-size": "64m", "checkpoint-time": "1h", "keep-time": "70d",
            "keep-size": "6m", "erase-history": "no", "counters": "100000", "level": "info"}


def status(node):
    return json.loads(node.ctl("--json", "status", check=False).stdout)


def retained(node):
    return sorted(os.path.basename(path) for path in glob.glob(node.state + "/log/*.old"))


def still_retained(node, before):
    """Omits the segments that came after those in `before`: a node releases them only after a checkpoint's response."""
    return [name for name in retained(node) if name <= before[-1]]


class RetentionTest(ServerTest):
    def start(self, state=None, **settings):
        """Starts a node with a clock of its own. In a setting's name, _ stands for -."""
        self.server = MonitoredNode(os.path.join(self.folder, "n"))
        self.nodes.append(self.server)
        self.server.state = state or self.server.state
        self.clock = ShiftedClock(self.server, START)
        self.other_sections, self.minutes = self.server.log_lines, 0
        self.configure(settings)
        return self.server.start()

    def configure(self, settings):
        settings = SETTINGS | {name.replace("_", "-"): value for name, value in settings.items()}
        self.server.log_lines = "".join(f"{name} = {value}\n" for name, value in settings.items()) + self.other_sections
        self.server.write_conf()

    def reload(self, **settings):
        offset = len(self.server.log())
        self.configure(settings)
        self.server.master.send_signal(signal.SIGHUP)
        self.server.wait_log("the new configuration is in force", start=offset)
        self.settle()

    def restart(self, **settings):
        self.server.stop()
        self.configure(settings)
        self.server.start()
        self.settle()

    def settle(self):
        """Gives the node several turns in which its limits are due for a check."""
        for _ in range(3):
            self.clock.elapse(2)
            self.count()

    def count(self):
        eventually(lambda: call(self.server, "count", ["minutes"]).variables["TALLY_STATUS"] != "UNAVAILABLE", 30,
                   "a count")
        self.minutes += 1

    def fill(self, segments):
        """Writes about so many MiB of log, and the checkpoints that release them."""
        path = os.path.join(self.folder, "list.csv")
        for _ in range(segments):
            self.count()
            with open(path, "w", encoding="ascii") as file:
                file.writelines(f"key{number},{str(self.minutes) * 200:.200}\n" for number in range(4000))
            self.server.ctl("notes", "customers", "--import", path, "--keys=as-is", "--yes")
        for _ in range(2):
            self.count()
            self.server.ctl("checkpoint")

    def ctl(self, *words, check=True):
        """Runs tallyctl with the node's configuration and clock."""
        return run(TALLYCTL, "-c", self.server.conf, *words, check=check, env=self.server.env)

    def assert_complete(self, why=None):
        lines = self.ctl("--json", "export", "--counter", "minutes").stdout.splitlines()
        self.assertEqual(len(lines), self.minutes, why)

    def cut_short(self):
        return status(self.server)["history"]["cut_short"]

    def wait_metric(self, line):
        eventually(lambda: line in self.server.get(self.server.metrics_port, "/metrics")[1].splitlines(), 10, line)


class Changes(RetentionTest):
    def start_with_history(self):
        """Returns a node with full segments, and with daily ones whose files add up to more than keep-size."""
        node = self.start(erase_history="yes")
        self.fill(2)
        while len(retained(node)) < 8:
            self.clock.elapse(DAY)
            for _ in range(3):
                self.count()
                node.ctl("checkpoint")
        return node

    def test_no_change_but_a_lower_limit_deletes_history(self):
        node = self.start_with_history()
        before = retained(node)
        changes = {"segment_size": "8m", "checkpoint_size": "1m", "checkpoint_time": "1s", "keep_time": "400d",
                   "keep_size": "1g", "erase_history": "yes", "counters": "5000", "level": "debug"}
        self.assertEqual({name.replace("_", "-") for name in changes} | {"archive"},
                         set(re.findall(r"(?m)^#? ?([a-z-]+) =", self.ctl("config", "show").stdout.partition(
                             "[log]")[2].partition("\n[")[0])), "every setting is tested")
        for apply in self.reload, self.restart:
            for name, value in changes.items():
                for settings in {name: value}, {}:
                    apply(**settings)
                    self.assertEqual(still_retained(node, before), before, (apply.__name__, name, settings))
            self.assert_complete()
        self.assertIsNone(self.cut_short())

    def test_lower_limits_delete_as_documented(self):
        node = self.start_with_history()
        for apply, days in (self.reload, 5), (self.restart, 3):
            before = retained(node)
            apply(keep_time=f"{days}d", erase_history="yes")
            young = [name for name in before if self.clock.now() - int(name[17:27]) < days * DAY]
            self.assertTrue(0 < len(young) < len(before))
            eventually(lambda: still_retained(node, before) == young, 10, "only expired segments are deleted")
        self.reload(keep_size="0")
        eventually(lambda: not retained(node), 10, "nothing is retained")
        self.assertIsNone(self.cut_short())
        self.assertNotIn("younger than keep-time", node.log())

    def test_retained_segments_move_to_the_archive_and_stay_readable_when_it_is_turned_off_and_on(self):
        node, archive = self.start_with_history(), os.path.join(self.folder, "archive")
        os.mkdir(archive)
        before = retained(node)
        self.reload(archive=archive)
        self.assertEqual(still_retained(node, before), before, "a reload does not apply it")
        self.restart(archive=archive)
        eventually(lambda: not retained(node), 20, "the segments have moved")
        self.assertLessEqual({name[:16] + ".log" for name in before}, set(os.listdir(archive)))
        self.assert_complete()
        self.reload()
        self.restart()
        self.fill(2)
        eventually(lambda: retained(node), 10, "segments are retained again")
        self.restart(archive=archive)
        self.fill(2)
        eventually(lambda: not retained(node), 20, "the later segments have moved")
        self.assert_complete()
        self.ctl("verify")
        self.assertRegex(self.ctl("status").stdout, r"\nhistory +since 2037-03-02T09:.*, including the archive\n")

    def test_retained_segments_outlast_every_limit_while_the_archive_is_missing(self):
        node, archive = self.start(), os.path.join(self.small_disk(32 * MIB), "archive")
        self.fill(3)
        eventually(lambda: retained(node), 10, "segments are retained")
        node.stop()
        before = retained(node)
        self.configure({"archive": archive, "keep_size": "0", "keep_time": "1h"})
        node.start()
        self.fill(2)
        self.clock.elapse(3 * HOUR)
        self.settle()
        self.assertEqual(retained(node), before)
        eventually(lambda: status(node)["archive"]["trouble"] == "No such file or directory", 10, "the cause is named")
        self.assertIn("an archive may reach further", self.ctl("status", check=False).stdout)
        os.mkdir(f"{archive}.new")
        with open(os.path.join(f"{archive}.new", f"{2:016}.log"), "w", encoding="ascii") as file:
            file.write("another log's segment")
        os.rename(f"{archive}.new", archive)
        eventually(lambda: self.count() or node.ctl("checkpoint") and len(glob.glob(node.state + "/log/*.log")) <= 3,
                   30, "the live segments follow the retained ones")
        self.assertEqual(retained(node), [])
        self.assert_complete()


class Warnings(RetentionTest):
    def test_status_shows_how_far_back_history_reaches(self):
        node = self.start(keep_time="2d")
        self.assertIsNone(status(node)["history"]["start_ms"])
        self.fill(2)
        first = status(node)["history"]["start_ms"]
        self.assertEqual(first, json.loads(self.ctl("--json", "export").stdout.splitlines()[0])["time_ms"])
        self.clock.elapse(DAY)
        self.fill(2)
        self.assertRegex(self.ctl("status").stdout,
                         r"\nhistory +since 2037-03-02T.* \(24 h\); old segments use .* of 6")
        self.wait_metric(f"tally_history_start_timestamp_seconds {first // 1000}")
        self.clock.elapse(DAY + HOUR)
        eventually(lambda: status(node)["history"]["start_ms"] > first, 10, "it expires")
        self.assertIsNone(self.cut_short())
        node.stop()
        later = json.loads(self.ctl("--json", "export").stdout.splitlines()[0])["time_ms"]
        self.assertEqual(list(status(node)["history"]), ["start_ms"])
        self.assertIn(status(node)["history"]["start_ms"], range(first + 1, later + 1))

    def test_a_cut_by_keep_size_is_reported_until_the_cause_is_gone(self):
        node = self.start(keep_size="1m")
        self.fill(4)
        eventually(lambda: self.cut_short() == "keep-size", 10, "history is cut short")
        self.assertEqual(node.log().count("younger than keep-time, because it exceeds keep-size"), 1)
        self.restart(keep_size="1m")
        text = self.ctl("status").stdout
        self.assertRegex(text, r"^OK: (?s:.*)\nwarning +history is shorter than keep-time: .* keep-size \(1")
        self.assertRegex(self.ctl("doctor", check=False).stdout, r"\nwarn +history +history is shorter")
        self.wait_metric('tally_history_cut_short{cause="keep-size"} 1')
        self.reload(keep_size="1m", keep_time="1h")
        self.assertEqual(self.cut_short(), "keep-size")
        self.clock.elapse(2 * HOUR)
        self.assertIsNone(self.cut_short(), "the segment would have expired by now")
        self.reload(keep_size="1m")
        self.assertEqual(self.cut_short(), "keep-size")
        for size in "2m", "0":
            self.reload(keep_size=size)
            self.assertIsNone(self.cut_short())

    def test_keep_size_alone_deletes_without_a_warning(self):
        self.assert_deletes_silently("unlimited")

    def test_the_keep_time_that_an_upgrade_writes_raises_no_warning_either(self):
        self.assert_deletes_silently("36500d")

    def assert_deletes_silently(self, keep_time):
        node = self.start(keep_size="1m", keep_time=keep_time)
        self.fill(4)
        eventually(lambda: [name[:16] > f"{2:016}" for name in retained(node)] == [True], 10, "segments are deleted")
        self.assertIsNone(self.cut_short())
        self.assertNotIn("younger than keep-time", node.log())

    def test_the_limits_default_to_unlimited_but_erase_history_has_a_deadline(self):
        for number, (log, limits) in enumerate([("", [None, None]), ("erase-history = yes", [31 * DAY * 1000, None]),
                                                ("keep-time = Unlimited\nerase-history = yes", [None, None])]):
            history = status(self.node(str(number), log=log).start())["history"]
            self.assertEqual([history["keep_ms"], history["keep_bytes"]], limits)
