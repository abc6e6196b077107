"""Benchmark: how operations that read the whole log scale with ten times as many counters. Measures startup after a
kill, `tallyctl verify` and `tallyctl fsck`."""

import time

from counters import fill
from figures import Series
from rivals import Tally

GOAL = "11 or less"


def start(node):
    node.start()
    node.kill()


# None of these operations changes the log, so they can be repeated on the same node.
READERS = {"start": start, "verify": lambda node: node.ctl("verify"), "fsck": lambda node: node.ctl("fsck")}


def time_of(operation, node):
    started = time.monotonic()
    operation(node)
    return time.monotonic() - started


def growth(report, settings):
    few = 100000 if settings.full else 10000
    took = {names: {operation: Series() for operation in READERS} for names in (few, 10 * few)}
    for names, series in took.items():
        with Tally() as node:
            fill(node, names)
            node.kill()
            for number in range(settings.rounds):
                report.say(f"reading {names:,} counters, round {number + 1} of {settings.rounds}")
                for name, operation in READERS.items():
                    series[name].add(time_of(operation, node))
    for name in READERS:
        report.row("growth", f"{name} with a log of {10 * few:,} counters", took[10 * few][name], took[few][name],
                   f"{few:,} counters:", GOAL, "s")
