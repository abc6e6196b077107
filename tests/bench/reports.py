"""Benchmark: `tallyctl report` of a month of events, against `export --by day` of as many counts."""

import collections
import csv
import os
from types import SimpleNamespace

from figures import Report, Series
from imports import run_tallyctl
from processes import Failed, begin, text
from rivals import new_folder
from support.harness import BIN

KINDS = ("counter", "quota", "limit")


def write_month(kind: str, events: int) -> str:
    """Return a new state directory whose log has that many events."""
    state = new_folder(f"month-{kind}-{events}")
    text(begin(os.path.join(BIN, "bench_export"), "--write", kind, events, cwd=state))
    return state


def measure(programs: str, state: str, words: str, column: str, expected: int) -> dict:
    """Run tallyctl, and return what it has used. The column of its output must add up to `expected`."""
    used = run_tallyctl(SimpleNamespace(programs=programs, state=state), *words.split(), "--format", "csv", keep=True)
    total = sum(int(row[column]) for row in csv.DictReader(used["output"].decode().splitlines()))
    if total != expected:
        raise Failed(f"tallyctl {words}: {column} adds up to {total} instead of {expected}")
    return used


def reports(report: Report, settings) -> None:
    large = settings.lines or (1000000 if settings.full else 2000)
    small = large // 10
    states = {(kind, events): write_month(kind, events) for kind in KINDS for events in (small, large)}
    export = Series()
    used: dict[tuple, Series] = collections.defaultdict(Series)
    for number in range(settings.rounds):
        report.say(f"reports, round {number + 1} of {settings.rounds}")
        figures = measure(settings.baseline or BIN, states["counter", large], "export --by day", "amount", large)
        export.add(figures["CPU time"])
        for (kind, events), state in states.items():
            column, expected = ("calls", events // 2) if kind == "limit" else ("amount", events)
            figures = measure(BIN, state, "report calls", column, expected)
            for figure in "CPU time", "peak memory":
                used[kind, events, figure].add(figures[figure])
    for kind in KINDS:
        what = f"report of a {kind}, {large:,} events"
        cpu, memory = used[kind, large, "CPU time"], used[kind, large, "peak memory"]
        report.row("reports", f"{what}: CPU time", cpu, export, "export --by day:", "1.5 or less", "s")
        report.row("reports", f"{what}: growth of CPU time", cpu, used[kind, small, "CPU time"], f"{small:,}:",
                   "12 or less", "s")
        report.row("reports", f"{what}: peak memory", memory, used[kind, small, "peak memory"], f"{small:,}:",
                   "about 1", "MiB")
