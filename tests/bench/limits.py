"""Limits: how long a place takes beside a count, on one node and on three, and the memory of calls that hold one."""

import contextlib
import os
import time

from calls import sockets_of
from figures import Series
from harness import AGICALL, BIN, eventually
from delay_proxy import Line
from processes import begin, end, output, resident_kib
from replication import Cluster
from rivals import Measured, Tally, milliseconds

# Both send Asterisk one command, so that only the question differs.
SCRIPTS = """
[script one-count]
step = set-variable A b
step = count bench
[script one-place]
step = limit bench=1000000
"""
SLOW_MS = 40
GENERATORS = 2  # a process may have too few descriptors for all calls


def p50_us(node: Measured, script: str, seconds: float, rate: int) -> float:
    load = begin(AGICALL, "--load", "--json", "--rate", rate, "--expect", "close", "--duration",
                 milliseconds(max(seconds, 2 / rate)), node.url(script))
    return output([load], (0, 1, 4))[0]["latency_us"]["whole_call"]["p50"]


def place_and_count(report, settings, cluster: Cluster, what: str, rate: int) -> tuple[Series, Series]:
    """How long calls take that come one after the other, in µs."""
    place, count, first = Series(), Series(), cluster.members[0]
    with cluster:
        eventually(lambda: first.ctl("count", "q", "--of", "x", check=False).returncode == 0, 20, "all know limits")
        for number in range(settings.rounds):
            report.say(f"a place and a count on {what}, round {number + 1} of {settings.rounds}")
            count.add(p50_us(first, "one-count", settings.seconds, rate))
            place.add(p50_us(first, "one-place", settings.seconds, rate))
    return place, count


def times(report, settings) -> None:
    place, count = place_and_count(report, settings, Cluster(1, SCRIPTS), "one node", 100)
    report.row("limits", "a call that takes a place, one node: p50", place, count, "a count", "1.10 or less", "µs")
    place, count = place_and_count(report, settings, Cluster(3, SCRIPTS), "three nodes", 100)
    report.row("limits", "the same on three nodes", place, count, "a count", "", "µs")


def waits_more(report, settings, cluster: Cluster, what: str) -> None:
    """One kind of wait takes SLOW_MS here, and all else next to nothing. So the time tells how many there are."""
    place, count = place_and_count(report, settings, cluster, f"three nodes with slow {what}", 1000 // (5 * SLOW_MS))
    more = Series((a - b) / 1000 / SLOW_MS for a, b in zip(place.values, count.values))
    report.row("limits", f"three nodes: {what} more than for a count, if one takes {SLOW_MS} ms", more, goal="1")


def round_trips(report, settings) -> None:
    cluster = Cluster(3, SCRIPTS)
    with contextlib.ExitStack() as stack:
        for member in cluster.members:
            member.reached_at = stack.enter_context(Line(member.peer_port, SLOW_MS / 2000)).port
        for member in cluster.members:
            member.write_conf()
        waits_more(report, settings, cluster, "round trips")


def syncs(report, settings) -> None:
    cluster = Cluster(3, SCRIPTS)
    for member in cluster.members:
        member.env = dict(os.environ, LD_PRELOAD=os.path.abspath(os.path.join(BIN, "faulty.so")),
                          FAULTY_SYNC_MS=str(SLOW_MS))
    waits_more(report, settings, cluster, "syncs")


def memory(report, settings) -> None:
    calls = 20000 if settings.full else 2000
    mib = Series()
    for _ in range(settings.few_rounds):
        with Tally(calls=calls) as node:
            pids = node.processes()
            empty, sockets = resident_kib(pids), sockets_of(pids)
            loads = [begin(AGICALL, "--load", "--concurrency", calls // GENERATORS, "--calls", calls // GENERATORS,
                           "--think", "600s", "--timeout", "700s", node.url("limit"), f"trunk={calls}")
                     for _ in range(GENERATORS)]
            try:
                eventually(lambda: f"trunk: {calls} of" in node.ctl("status", check=False).stdout, 60,
                           f"{calls} calls have places")
                time.sleep(12 if settings.full else 0.5)  # until the workers have named them all once more
                assert sockets_of(pids) - sockets >= calls
                mib.add((resident_kib(pids) - empty) / 1024)
            finally:
                for load in loads:
                    end(load)
    report.row("limits", f"{calls:,} calls that hold a place: memory", mib,
               goal="below 40 MiB" if settings.full else "", unit="MiB")


def limits(report, settings) -> None:
    for part in (times, round_trips, syncs, memory):
        part(report, settings)
