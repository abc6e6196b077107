"""Benchmark: what fetching a month of history costs a new node, its source and their callers."""

import os
import re
import shutil
import subprocess
import time
from collections import defaultdict
from collections.abc import Iterator
from contextlib import contextmanager

from figures import Report, Series
from processes import Failed, begin, die_with_parent, output, reset_peak_memory
from reports import measure
from rivals import Measured, milliseconds, new_folder
from support.harness import AGICALL, BIN, TALLYCTL, TALLYD, eventually, free_port, memory_kib, run

CALLS_PER_MIB = 195  # Each has a block of 5 KiB.
RATE = 100  # calls per second


class Member(Measured):
    def __init__(self, name: str, keep_size: str, calls: int) -> None:
        self.name, self.keep_size, self.peer_port = name, keep_size, free_port(4)
        super().__init__(new_folder(f"{name}-{calls}"))

    def write_conf(self, *_: object) -> None:
        with open(self.conf, "w", encoding="utf-8") as file:
            file.write(f"[node]\nname = {self.name}\nstate = state\npeer-listen = 127.0.0.1:{self.peer_port}\n"
                       f"[fastagi]\nlisten = 127.0.0.1:{self.port}\nworkers = 1\n[etcd]\nendpoint = none\n"
                       f"[log]\nkeep-time = 70d\nkeep-size = {self.keep_size}\n")

    def keep(self, size: str) -> None:
        self.keep_size = size
        self.write_conf()
        run(TALLYD, "-r", "-c", self.conf)

    def fetch(self) -> dict:
        return self.status()["history"]["fetch"]

    def wait_fetch(self, *states: str) -> None:
        eventually(lambda: self.fetch()["state"] in states, 1800, f"the fetch is in {states}")

    def discard_history(self) -> None:
        self.keep("0")
        eventually(lambda: self.fetch()["bytes"] == 0, 60, "the fetched files are deleted")
        self.wait_fetch("keep_size")


@contextmanager
def joined_pair(calls: int) -> Iterator[tuple[Member, Member]]:
    """Yields a node with so many calls, and one that has joined it but fetches nothing yet."""
    pair = sender, receiver = Member("sender", "4g", calls), Member("receiver", "0", calls)
    try:
        os.mkdir(sender.state, 0o700)
        subprocess.run([os.path.join(BIN, "bench_export"), "--write", "bulk", str(calls)], cwd=sender.state,
                       check=True, preexec_fn=die_with_parent)
        os.sync()
        invitation = run(TALLYCTL, "-c", sender.start().conf, "cluster", "invite", "--no-install").stdout
        token, = re.findall(r"cluster join '?([^\s']+)", invitation)
        run(TALLYCTL, "-c", receiver.start().conf, "cluster", "join", token, "--no-install")
        receiver.wait_fetch("keep_size")
        yield pair
    finally:
        for node in pair:
            node.close()
            shutil.rmtree(node.folder)


def cost_of_fetch(sender: Member, receiver: Member) -> dict[tuple[str, str], float]:
    """Returns the figures by their name and unit."""
    before = {}
    for node in sender, receiver:
        node.stop()  # A new process has neither an index of its log nor spare memory from an earlier round.
        node.start()
    receiver.wait_fetch("keep_size")
    for node in sender, receiver:
        reset_peak_memory(node.state_pid())
        before[node] = node.cpu(), memory_kib(node.state_pid())
    started = time.monotonic()
    receiver.keep("4g")
    receiver.wait_fetch("complete")
    figures = {("duration", "s"): time.monotonic() - started, ("size", "MiB"): receiver.fetch()["bytes"] / 2**20}
    for node, (cpu, memory) in before.items():
        figures[f"{node.name}'s CPU time", "s"] = node.cpu() - cpu
        figures[f"{node.name}'s extra memory", "MiB"] = (memory_kib(node.state_pid(), "VmHWM") - memory) / 1024
    return figures


def p99_of_calls(node: Member, seconds: float) -> float:
    """Returns milliseconds. A failed call fails the benchmark."""
    result, = output([begin(AGICALL, "--json", "--load", "--rate", RATE, "--duration", milliseconds(seconds),
                            node.url("count/hits"))], (0, 1, 4))
    if result["failed"]:
        raise Failed(f"{result['failed']} calls failed")
    return result["latency_us"]["whole_call"]["p99"] / 1000


def delay_of_calls(report: Report, settings, sender: Member, receiver: Member) -> None:
    for node in sender, receiver:
        without, during = Series(), Series()
        p99_of_calls(node, min(1, settings.seconds))  # Warm-up.
        for _ in range(settings.rounds):
            without.add(p99_of_calls(node, settings.seconds))
            receiver.keep("4g")
            receiver.wait_fetch("fetching", "complete")
            during.add(p99_of_calls(node, settings.seconds))
            if receiver.fetch()["state"] != "fetching":
                raise Failed("the fetch ended before the calls did: lower --seconds")
            receiver.discard_history()
        report.row("fetch", f"{RATE:,} calls/s at the {node.name} of a fetch: p99 of a call", during, without,
                   "no fetch", unit="ms")


def report_costs(report: Report, series: dict[int, dict[tuple[str, str], Series]]) -> None:
    small, large = series
    for (name, unit), values in series[large].items():
        goal = "12 or less" if "CPU" in name else "64 MiB or less" if "memory" in name else ""
        report.row("fetch", f"fetch of {large:,} MiB: {name}", values, series[small][name, unit], f"{small:,} MiB:",
                   goal, unit)


def history_fetch(report: Report, settings) -> None:
    small, large = (100, 1024) if settings.full else (30, 300)
    series = {size: defaultdict(Series) for size in (small, large)}
    report.say(f"writing {small:,} and {large:,} MiB of history")
    with joined_pair(small * CALLS_PER_MIB) as small_pair, joined_pair(large * CALLS_PER_MIB) as large_pair:
        for number in range(settings.few_rounds):
            for size, (sender, receiver) in (small, small_pair), (large, large_pair):
                report.say(f"fetching {size:,} MiB, round {number + 1} of {settings.few_rounds}")
                for figure, value in cost_of_fetch(sender, receiver).items():
                    series[size][figure].add(value)
                measure(BIN, receiver.state, "report calls --since 40d", "amount", size * CALLS_PER_MIB)
                receiver.discard_history()
        report_costs(report, series)
        delay_of_calls(report, settings, *large_pair)
