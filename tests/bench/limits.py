"""Limits: how long a place takes beside a count, on one node and on three, and the memory of calls that hold one."""

import time

from calls import sockets_of
from counts import floor_round
from figures import Series
from harness import AGICALL, eventually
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
GENERATORS = 2  # a process may have too few descriptors for all calls


def p50_us(node: Measured, script: str, seconds: float) -> float:
    """Of calls that come a few milliseconds after each other."""
    load = begin(AGICALL, "--load", "--json", "--rate", 100, "--expect", "close", "--duration", milliseconds(seconds),
                 node.url(script))
    return output([load], (0, 1, 4))[0]["latency_us"]["whole_call"]["p50"]


def times(report, settings) -> None:
    took = {(nodes, script): Series() for nodes in (1, 3) for script in ("one-count", "one-place")}
    sync = Series()
    for nodes in (1, 3):
        with Cluster(nodes, SCRIPTS) as cluster:
            first = cluster.members[0]
            eventually(lambda node=first: node.ctl("count", "q", "--of", "x", check=False).returncode == 0, 20,
                       "all know limits")
            for number in range(settings.rounds):
                report.say(f"a place and a count on {nodes} nodes, round {number + 1} of {settings.rounds}")
                for script in ("one-count", "one-place"):
                    took[nodes, script].add(p50_us(first, script, settings.seconds))
    for _ in range(settings.rounds):
        sync.add(floor_round(1, settings.seconds / 3)["p50_us"])
    report.row("limits", "a call that takes a place, one node: p50", took[1, "one-place"], took[1, "one-count"],
               "a count", "1.10 or less", "µs")
    report.row("limits", "the same on three nodes", took[3, "one-place"], took[3, "one-count"], "a count", "", "µs")
    more = Series(a - b for a, b in zip(took[3, "one-place"].values, took[3, "one-count"].values))
    report.row("limits", "what it takes longer there", more, sync, "a sync", "", "µs")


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
    for part in (times, memory):
        part(report, settings)
