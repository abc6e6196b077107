"""The disk breaks and memory runs out under the real processes: what was answered is kept, no call is lost."""

import errno
import glob
import json
import os
import resource
import unittest

import pytest

from support.faulty import FAULTY, Orders
from support.harness import AGICALL, TALLYCTL, ServerTest, call, eventually, run

pytestmark = pytest.mark.breakage


class BrokenDisk(ServerTest):
    def faulty_node(self, **settings):
        node = self.node(**settings)
        self.orders = Orders(os.path.join(self.folder, "orders"))
        self.addCleanup(self.orders.map.close)
        node.env = dict(os.environ, LD_PRELOAD=FAULTY, FAULTY=self.orders.path)
        return node

    def load(self, node, calls=3000):
        done = run(AGICALL, "--json", "--load", "--calls", str(calls), "--concurrency", "16",
                   node.url("fast"), check=False, limit=120)
        summary = json.loads(done.stdout.splitlines()[-1])
        self.assertEqual((done.returncode, summary["ok"]), (0, calls), summary)

    def wait_idle(self, node):
        """Waits until the node has created its spare segment, whose writes and syncs would consume a failure."""
        eventually(lambda: not json.loads(node.ctl("--json", "status", check=False).stdout)["busy"], 30,
                   "the disk is idle")

    def survives(self, function, message, times=1, error=errno.EIO):
        """The log's disk fails once in the middle of a load: the state process stops at once and
        recovers, the workers ask again, and no caller notices more than a delay."""
        node = self.faulty_node().start()
        self.load(node, 500)
        self.wait_idle(node)
        state = node.state_pid()
        self.orders.fail(function, times, error)
        self.load(node)
        self.assertEqual(self.orders.left(function), 0, "the failure happened")
        self.assertNotEqual(node.state_pid(), state, "the state process was started again")
        self.assertEqual(node.total("fast"), 3500)
        self.assertRegex(node.log(), message)
        self.assertRegex(node.log(), "stopping to recover")
        node.stop()
        self.assertEqual(node.total("fast"), 3500)
        node.ctl("verify")

    @pytest.mark.quick
    def test_a_failed_sync_is_never_retried_and_costs_no_call(self):
        self.survives("fdatasync", "cannot sync .*: Input/output error")

    def test_a_failed_write_costs_no_call(self):
        self.survives("pwrite", "cannot write .*: Input/output error")

    def test_no_space_for_bytes_that_the_file_has_already_is_an_error_like_any_other(self):
        self.survives("pwrite", "no space left to overwrite preallocated data",
                      error=errno.ENOSPC)

    def test_a_checkpoint_that_cannot_be_made_is_tried_again_until_it_can(self):
        node = self.faulty_node().start()
        state = node.state_pid()
        self.load(node, 500)
        self.wait_idle(node)
        self.orders.fail("fsync", 2)
        node.ctl("checkpoint", check=False)
        eventually(lambda: self.orders.left("fsync") == 0, 20, "the failures happened")
        self.load(node, 500)
        self.assertRegex(node.log(), "cannot create .*checkpoint.*retrying every second")
        eventually(lambda: "back to normal" in node.log(), 10, "the make succeeds")
        self.assertEqual(node.state_pid(), state, "nothing was restarted")
        node.kill()
        self.assertEqual(node.total("fast"), 1000)

    def test_a_log_that_cannot_be_read_is_read_again_by_the_next_start_of_the_state_process(self):
        node = self.faulty_node().start()
        self.load(node, 500)
        node.kill()
        self.orders.fail("pread", 2)
        node.start()
        self.assertEqual(self.orders.left("pread"), 0)
        self.assertEqual(call(node).number, 501)
        node.stop()


    def fsck(self, node):
        """Of the same disk."""
        done = run(TALLYCTL, "-d", node.state, "fsck", check=False, env=node.env)
        return done.returncode, " ".join(done.stdout.split())

    def test_a_checkpoint_with_a_bad_sector_costs_no_count_and_is_replaced(self):
        node = self.faulty_node().start()
        for _ in range(3):
            call(node)
            node.ctl("checkpoint")
        node.stop()
        for which in (-1, 0):  # the newest, then the older one
            path = sorted(glob.glob(node.state + "/log/*.checkpoint"))[which]
            self.orders.spoil(path, 70)
            code, said = self.fsck(node)
            self.assertEqual(code, 1)
            self.assertIn(os.path.basename(path) + " cannot be read: I/O error", said)
            self.assertIn("The next start will continue", said)
            status = run(TALLYCTL, "-d", node.state, "status", check=False, env=node.env)
            self.assertIn("NOT RUNNING", status.stdout)
            node.start()
            self.assertEqual(node.total("fast"), 3)
            node.wait_log(os.path.basename(path) + " cannot be read and was skipped")
            eventually(lambda bad=path: not os.path.exists(bad), 10, "it is replaced")
            self.assertEqual(self.fsck(node)[0], 0)
            node.stop()

    def test_a_bad_sector_behind_the_log_s_end_ends_no_start_and_no_command(self):
        node = self.faulty_node().start()
        for _ in range(3):
            call(node)
        node.kill()
        name = "0000000000000001.log"
        self.orders.spoil(os.path.join(os.path.basename(node.state), "log", name), 700000)
        code, said = self.fsck(node)
        self.assertEqual(code, 0, said)
        self.assertIn(name + ", offset 696320: I/O error past the end of the log", said)
        self.assertIn("The next start will continue", said)
        backup = os.path.join(self.folder, "backup")
        for command in (["verify"], ["log"], ["status"], ["backup", backup]):
            done = run(TALLYCTL, "-d", node.state, *command, check=False, env=node.env)
            self.assertEqual(done.returncode, 3 if command == ["status"] else 0, (command, done.stdout, done.stderr))
        begun = len(node.log())
        node.start()
        alarms = [line for line in node.log()[begun:].splitlines() if "alarm" in line]
        self.assertEqual(len(alarms), 1, alarms)
        self.assertRegex(alarms[0], name + ".* at offset 696320, .*No count is lost.*check the disk")
        self.assertEqual(call(node).number, 4)
        node.kill()
        self.assertNotRegex(self.fsck(node)[1], "I/O error|the disk returns a read error")
        node.start()
        self.assertEqual(call(node).number, 5)
        self.assertEqual(node.log()[begun:].count("check the disk"), 1)
        node.stop()

    def test_a_segment_with_a_bad_sector_that_a_start_needs_is_named_until_the_disk_gives_it(self):
        node = self.faulty_node().start()
        self.load(node, 500)
        node.kill()
        self.orders.spoil("0000000000000001.log", 5000)
        code, said = self.fsck(node)
        self.assertEqual(code, 1)
        self.assertRegex(said, r"log/0000000000000001\.log, offset \d+: the disk returns a read error")
        self.assertIn("will retry until the disk is readable", said)
        node.launch()
        for _ in range(2):
            start = len(node.log())
            node.wait_log(r"0000000000000001\.log is unreadable from offset \d+[^$]*stop tallyd and run tallyctl fsck",
                          20, start)
        self.orders.spoil("")
        node.wait_serving()
        self.assertEqual(node.total("fast"), 500)
        node.stop()


class NoMemory(ServerTest):
    def test_a_state_process_without_memory_loses_nothing(self):
        """New names need memory; where there is none they are refused or the process starts anew,
        and what was answered stands."""
        node = self.node().start()
        state = node.state_pid()
        with open(f"/proc/{state}/statm", encoding="ascii") as file:
            pages = int(file.read().split()[0])
        used = pages * resource.getpagesize()
        resource.prlimit(state, resource.RLIMIT_AS, (used + 65536, resource.RLIM_INFINITY))
        answered = {}
        for number in range(400):
            name = f"n{number}-" + "x" * 50
            done = call(node, "count", [name], limit=30)
            status = done.variables["TALLY_STATUS"]
            self.assertIn(status, ("FINAL", "UNAVAILABLE", "UNKNOWN"))
            if status == "FINAL":
                answered[name] = done.number
        state = node.state_pid()
        resource.prlimit(state, resource.RLIMIT_AS, (resource.RLIM_INFINITY, resource.RLIM_INFINITY))
        self.assertTrue(answered)
        for name, number in list(answered.items())[-20:]:
            self.assertEqual(node.total(name), number)
        self.assertEqual(call(node, "count", ["after"], limit=30).number, 1)
        node.stop()
        node.ctl("verify")


if __name__ == "__main__":
    unittest.main()
