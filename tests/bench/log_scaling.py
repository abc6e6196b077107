"""What reads the whole log, with ten times the counters: a start after a kill, and `verify` and `fsck` of tallyctl."""

import time

from counters import fill
from figures import Series
from rivals import Tally

GOAL = "11 or less"


def start(node):
    node.start()
    node.kill()


# Each leaves the log as it is.
READERS = {"start": start, "verify": lambda node: node.ctl("verify"), "fsck": lambda node: node.ctl("fsck")}


def seconds(what, node):
    begun = time.monotonic()
    what(node)
    return time.monotonic() - begun


def growth(report, settings):
    few = 100000 if settings.full else 10000
    took = {names: {what: Series() for what in READERS} for names in (few, 10 * few)}
    for names, series in took.items():
        with Tally() as node:
            fill(node, names)
            node.kill()
            for number in range(settings.rounds):
                report.say(f"reading {names:,} counters, round {number + 1} of {settings.rounds}")
                for name, what in READERS.items():
                    series[name].add(seconds(what, node))
    for name in READERS:
        report.row("growth", f"{name} with a log of {10 * few:,} counters", took[10 * few][name], took[few][name],
                   f"{few:,} counters:", GOAL, "s")
