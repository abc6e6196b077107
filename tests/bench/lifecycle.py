"""Benchmark: a large state keeps its digest through a checkpoint, kill -9, a backup, a restore and a joining node.

Calls run throughout. A count changes the digest, so they only read during the restarts, the backup and the restore.
"""

import collections
import contextlib
import json
import os
import shutil
import signal
import time

from figures import Series
from imports import calling, expect_notes, peak_mib, run_tallyctl, write_list
from large_state import SCAN_INTERVAL, checkpoint_sizes
from processes import Failed, repeating, reset_peak_memory
from rivals import Measured, new_folder
from support.cluster import Member
from support.harness import eventually

STEP_TIMEOUT = 900  # seconds


class LargeNode(Measured, Member):
    # A caller waits for the whole restart, so that the longest call shows how long it took.
    fastagi_lines = f"answer-time = {STEP_TIMEOUT}s\n"

    def __init__(self, name: str, count: int):
        super().__init__(new_folder(name), name, workers=2, log=f"counters = {count + count // 10}")

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.close()
        shutil.rmtree(self.folder, ignore_errors=True)

    def await_recovery(self, log_offset: int = 0) -> None:
        self.wait_log("recovered", STEP_TIMEOUT, log_offset)
        self.wait_serving()

    def live_status(self) -> dict:
        """Return the state process's own status. While it is busy, tallyctl prints none, or one without a digest."""
        def attempt():
            status = json.loads(self.ctl("--json", "status", check=False).stdout or "{}")
            return "digest" in status and status
        return eventually(attempt, STEP_TIMEOUT, f"{self.name} reports its status")

    def digest(self) -> str:
        return self.live_status()["digest"]

    def notes(self) -> int:
        return sum(each["keys"] for each in self.live_status()["capacity"] if each["kind"] == "notes")


class Lifecycle:
    def __init__(self, report, node: LargeNode, count: int):
        self.report, self.node, self.count = report, node, count

    @contextlib.contextmanager
    def step(self, name: str, counting: bool):
        """Measure the block. It adds the peak memory of further processes to the dictionary that it gets."""
        what, peaks = f"{self.count:,} notes, {name}", {}
        self.report.say(what)
        reset_peak_memory(self.node.state_pid())
        with calling(self.node, counting) as calls:
            started = time.monotonic()
            yield peaks
            seconds = time.monotonic() - started
        peaks["the state process"] = peak_mib([self.node.state_pid()])
        longest = "longest call" if counting else "longest call (reads only)"
        rows = [("wall time", seconds, "s"), (longest, 1000 * max(call.seconds for call in calls), "ms")]
        for label, value, unit in rows + [(f"peak memory of {process}", mib, "MiB") for process, mib in peaks.items()]:
            self.report.row("lifecycle", f"{what}: {label}", Series([value]), unit=unit)
        statuses = collections.Counter(call.variables.get("TALLY_STATUS") for call in calls)
        if set(statuses) - {"FINAL", "PROVISIONAL"}:
            self.report.note(f"{what}: calls failed: {dict(statuses)}")

    def expect_digest(self, node: LargeNode, digest: str, step: str) -> None:
        if (found := node.digest()) != digest:
            raise Failed(f"after the {step}, the digest is {found} instead of {digest}")
        expect_notes(node, self.count)

    def import_notes(self) -> None:
        path, written = write_list(self.node, self.count, False), {}
        with self.step("import", counting=True) as peaks, \
                repeating(lambda: written.update(checkpoint_sizes(self.node)), SCAN_INTERVAL):
            peaks["tallyctl"] = run_tallyctl(self.node, "notes", "dnc", "--import", path, "--yes")["peak memory"]
            eventually(lambda: not self.node.live_status()["busy"], STEP_TIMEOUT, "no checkpoint is in progress")
        status = self.node.live_status()
        tail = status["log"]["end"] - (status["checkpoint"] or {"lsn": 0})["lsn"]
        for label, mib in (("checkpoints written", sum((written | checkpoint_sizes(self.node)).values())),
                           ("log after the last checkpoint", tail / 2 ** 20)):
            self.report.row("lifecycle", f"{self.count:,} notes, import: {label}", Series([mib]), unit="MiB")

    def checkpoint(self) -> None:
        self.node.ctl("count", "calls")  # Without a change, the node would write no checkpoint.
        with self.step("checkpoint", counting=True):
            run_tallyctl(self.node, "checkpoint")

    def crash(self, after: str, digest: str) -> None:
        with self.step(f"kill -9 after the {after}", counting=False):
            offset = len(self.node.log())
            os.kill(self.node.state_pid(), signal.SIGKILL)
            self.node.await_recovery(offset)
        self.expect_digest(self.node, digest, "restart")

    def back_up_and_restore(self, digest: str) -> None:
        with LargeNode("restored", self.count) as restored:
            backup = os.path.join(restored.folder, "backup")
            shutil.rmtree(restored.state)
            with self.step("backup", counting=False) as peaks:
                peaks["tallyctl"] = run_tallyctl(self.node, "backup", backup, "--with-key")["peak memory"]
            with self.step("restore", counting=False) as peaks:
                peaks["tallyctl"] = run_tallyctl(restored, "restore", backup, "--skip", "0")["peak memory"]
            restored.launch().await_recovery()
            self.expect_digest(restored, digest, "restore")

    def join(self) -> None:
        with LargeNode("joining", self.count) as joining:
            self.node.knows(joining).reload()
            with self.step("join", counting=True) as peaks:
                joining.knows(self.node).launch().wait_log("recovered")
                eventually(lambda: joining.notes() == self.count and not joining.live_status()["joining"], STEP_TIMEOUT,
                           "the new node has all notes")
                peaks["the joining node"] = peak_mib([joining.state_pid()])
            eventually(lambda: joining.digest() == self.node.digest(), 60, "the new node has its peer's digest")


def lifecycle(report, settings) -> None:
    count = settings.lines or (10000000 if settings.full else 5000)
    with LargeNode("original", count) as node:
        steps = Lifecycle(report, node.start(), count)
        steps.import_notes()
        steps.crash("import", node.digest())
        steps.checkpoint()
        digest = node.digest()
        steps.crash("checkpoint", digest)
        steps.back_up_and_restore(digest)
        steps.join()
    report.note(f"with {count:,} notes, the restarted, the restored and the joining node had the original's digest")
