"""Benchmark for limits: latency of acquiring a slot compared with a count, on one node and on three, and memory used by
calls that hold a slot."""

import contextlib
import os
import time

from calls import open_calls
from figures import Series
from support.harness import AGICALL, BIN, eventually
from delay_proxy import DelayProxy
from processes import begin, end, output, resident_kib
from replication import Cluster
from rivals import Measured, Tally, milliseconds

# Two Tally scripts: one counts, the other acquires a limit slot. Each sends Asterisk one AGI command, so they differ
# only in their request to the state process.
SCRIPTS = """
[script one-count]
step = set-variable A b
step = count bench
[script one-place]
step = limit bench=1000000
"""
SLOW_MS = 40
GENERATORS = 2  # load generator processes; a single one may run out of file descriptors


def p50_us(node: Measured, script: str, seconds: float, rate: int) -> float:
    load = begin(AGICALL, "--load", "--json", "--rate", rate, "--expect", "close", "--duration",
                 milliseconds(max(seconds, 2 / rate)), node.url(script))
    return output([load], (0, 1, 4))[0]["latency_us"]["whole_call"]["p50"]


def measure_latency(report, settings, cluster: Cluster, what: str, rate: int) -> tuple[Series, Series]:
    """Return the median durations, in µs, of sequential calls that acquire a slot and of calls that count."""
    slot, count, first = Series(), Series(), cluster.members[0]
    with cluster:
        eventually(lambda: first.ctl("count", "q", "--of", "x", check=False).returncode == 0, 20, "all know limits")
        for number in range(settings.rounds):
            report.say(f"a place and a count on {what}, round {number + 1} of {settings.rounds}")
            count.add(p50_us(first, "one-count", settings.seconds, rate))
            slot.add(p50_us(first, "one-place", settings.seconds, rate))
    return slot, count


def latency(report, settings) -> None:
    slot, count = measure_latency(report, settings, Cluster(1, SCRIPTS), "one node", 100)
    report.row("limits", "a call that takes a place, one node: p50", slot, count, "a count", "1.10 or less", "µs")
    slot, count = measure_latency(report, settings, Cluster(3, SCRIPTS), "three nodes", 100)
    report.row("limits", "the same on three nodes", slot, count, "a count", "", "µs")


def report_extra_waits(report, settings, cluster: Cluster, what: str) -> None:
    """Report how many more round trips or syncs (`what`) a slot needs than a count. In `cluster` each of them takes
    SLOW_MS and everything else is negligible, so the extra latency divided by SLOW_MS gives their number."""
    slot, count = measure_latency(report, settings, cluster, f"three nodes with slow {what}", 1000 // (5 * SLOW_MS))
    extra = Series((a - b) / 1000 / SLOW_MS for a, b in zip(slot.values, count.values))
    report.row("limits", f"three nodes: {what} more than for a count, if one takes {SLOW_MS} ms", extra, goal="1")


def round_trips(report, settings) -> None:
    cluster = Cluster(3, SCRIPTS)
    with contextlib.ExitStack() as stack:
        for member in cluster.members:
            member.reached_at = stack.enter_context(DelayProxy(member.peer_port, SLOW_MS / 2000)).port
        for member in cluster.members:
            member.write_conf()
        report_extra_waits(report, settings, cluster, "round trips")


def syncs(report, settings) -> None:
    cluster = Cluster(3, SCRIPTS)
    for member in cluster.members:
        member.env = dict(os.environ, LD_PRELOAD=os.path.abspath(os.path.join(BIN, "faulty.so")),
                          FAULTY_SYNC_MS=str(SLOW_MS))
    report_extra_waits(report, settings, cluster, "syncs")


def memory(report, settings) -> None:
    calls = 20000 if settings.full else 2000
    mib = Series()
    for _ in range(settings.few_rounds):
        with Tally(calls=calls) as node:
            pids = node.processes()
            empty = resident_kib(pids)
            loads = [begin(AGICALL, "--load", "--concurrency", calls // GENERATORS, "--calls", calls // GENERATORS,
                           "--think", "600s", "--timeout", "700s", node.url("limit"), f"trunk={calls}")
                     for _ in range(GENERATORS)]
            try:
                eventually(lambda: f"trunk: {calls} of" in node.ctl("status", check=False).stdout, 60,
                           f"{calls} calls have places")
                # A full-length benchmark waits until the workers have renewed each call's lease on its slot once.
                time.sleep(12 if settings.full else 0.5)
                eventually(lambda: open_calls(node) >= calls, 10, f"all {calls} calls are still connected")
                mib.add((resident_kib(pids) - empty) / 1024)
            finally:
                for load in loads:
                    end(load)
    report.row("limits", f"{calls:,} calls that hold a place: memory", mib,
               goal="below 40 MiB" if settings.full else "", unit="MiB")


def limits(report, settings) -> None:
    for part in (latency, round_trips, syncs, memory):
        part(report, settings)
