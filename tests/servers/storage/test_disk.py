"""The disk is full: callers hear the error steps, nothing that was said is lost, and service resumes when
there is room, without a restart."""

import atexit
import errno
import json
import os
import shutil
import time
import unittest

from support.full_disk import FullDiskTest
from support.harness import call, eventually, run

MIB = 1 << 20


class FullDisk(FullDiskTest):
    def full_node(self):
        disk = self.small_disk(12 * MIB)
        node = self.node(state=os.path.join(disk, "state"), log="segment-size = 1m")
        node.start()
        self.assertEqual(call(node, "count", ["tickets"]).number, 1)
        filler = self.fill(disk)
        total = self.count_until_full(node)
        return node, filler, total

    def assertFull(self, node, total):
        """Counts are refused, the dialplan and the caller are told, gets and repeats work."""
        heard = call(node, "count", ["tickets"])
        self.assertEqual(heard.variables["TALLY_STATUS"], "UNAVAILABLE")
        self.assertIsNone(heard.number)
        heard = call(node, "fast")
        self.assertIn('STREAM FILE please-try-call-later ""', heard.commands)
        self.assertIsNone(heard.number)
        got = call(node, "get", ["tickets"])
        self.assertEqual(got.variables["TALLY_STATUS"], "FINAL")
        self.assertEqual(got.variables["TALLY_TOTAL"], str(total))

    def assertResumes(self, node, total):
        eventually(lambda: call(node, "count", ["tickets"]).number == total + 1, 10,
                   "counting resumes with the next number")

    def test_a_full_disk_is_heard_as_the_error_steps_and_service_resumes_by_itself(self):
        node, filler, total = self.full_node()
        state = node.state_pid()
        self.assertFull(node, total)
        for command in ("close", "retire"):
            self.assertIn("nothing was changed: the node's disk is full", node.ctl(command, "tickets", check=False).stderr)
        self.make_room(filler)
        self.assertResumes(node, total)
        self.assertEqual(node.state_pid(), state, "nothing was restarted")
        node.stop()
        self.assertEqual(node.total("tickets"), total + 1)
        node.ctl("verify")

    def test_killed_while_the_disk_is_full_it_starts_and_answers_get(self):
        node, filler, total = self.full_node()
        node.kill()
        node.start()
        got = eventually(lambda: (lambda c: c if c.variables["TALLY_STATUS"] == "FINAL" else None)(
            call(node, "get", ["tickets"])), 10, "get is answered")
        self.assertEqual(got.variables["TALLY_TOTAL"], str(total))
        self.make_room(filler)
        self.assertResumes(node, total)

    def test_stopped_while_the_disk_is_full_it_loses_nothing(self):
        node, filler, total = self.full_node()
        node.stop()
        self.assertEqual(node.total("tickets"), total)
        self.make_room(filler)
        node.start()
        self.assertEqual(call(node, "count", ["tickets"]).number, total + 1)


class FullBtrfs(FullDisk):
    """btrfs needs new room to write over bytes that it has already, unless a file is written in place."""

    def fill(self, disk):
        """Reserved, not written, which is sooner done."""
        path, at, size = os.path.join(disk, "filler"), 0, 64 * MIB
        with open(path, "wb") as file:
            while size >= 4096:
                try:
                    os.posix_fallocate(file.fileno(), at, size)
                    at += size
                except OSError as error:
                    if error.errno != errno.ENOSPC:
                        raise
                    size //= 2
        return path

    def test_where_nothing_is_written_in_place_a_full_disk_is_waited_out_and_not_started_against(self):
        """A snapshot shares the log's bytes, so each has to be copied before it is written over, as always on ZFS."""
        disk = self.small_disk(0)
        node = self.node(state=os.path.join(disk, "state"), log="segment-size = 1m").start()
        self.assertEqual(call(node, "count", ["tickets"]).number, 1)
        snapshot = os.path.join(disk, "snapshot")
        run("btrfs", "subvolume", "snapshot", disk, snapshot)
        filler = self.fill(disk)
        call(node, "count", ["tickets"], limit=60)
        eventually(lambda: "startup needs free space on this file system" in node.log(), 20, "it waits")
        ends = node.log().count("exited with")
        time.sleep(4)  # in which it would be started again
        self.assertEqual(node.log().count("exited with"), ends)
        run("btrfs", "subvolume", "delete", snapshot)
        self.make_room(filler)
        eventually(lambda: call(node, "count", ["tickets"]).number, 40, "counting resumes")
        node.stop()
        node.ctl("verify")

    def test_backups_on_another_subvolume_count_toward_the_forecast(self):
        disk = self.small_disk(0)
        run("btrfs", "subvolume", "create", f"{disk}/node")
        node = self.node(state=f"{disk}/node/state").start()
        call(node, "count", ["tickets"])
        for directory, shares_disk in (f"{disk}/backups", True), (f"{self.folder}/backups", False):
            node.ctl("backup", "--keep", "7", directory)
            status = json.loads(node.ctl("--json", "status", check=False).stdout)
            self.assertEqual(status["history"]["forecast"]["with_backups"], shares_disk)

    def small_disk(self, _):
        make = shutil.which("mkfs.btrfs")
        if make is None or os.geteuid() != 0:
            self.skipTest("this takes root, and mkfs.btrfs of the package btrfs-progs")
        image, path = os.path.join(self.folder, "btrfs.image"), os.path.join(self.folder, "btrfs")
        os.makedirs(path)
        with open(image, "wb") as file:
            file.truncate(256 * MIB)
        run(make, "-q", "-m", "dup", image)
        done = run("mount", "-o", "loop", image, path, check=False)
        if done.returncode != 0:
            self.skipTest(f"cannot mount btrfs: {done.stderr.strip()}")
        self.mounts.append(path)
        atexit.register(run, "umount", "-l", path, check=False)
        return path


if __name__ == "__main__":
    unittest.main()
