"""Benchmarks of `tallyctl report` and `log`: a month beside SQLite, and one day of a year's log."""

import collections
import contextlib
import csv
import os
import resource
import shutil
import sqlite3
import subprocess
import time
from collections.abc import Iterator
from datetime import timezone
from types import SimpleNamespace

from figures import Report, Series
from imports import run_tallyctl
from processes import Failed
from rivals import new_folder
from support.harness import BIN, TALLYCTL, Node, avoid_midnight, die_with_parent

KINDS = ("counter", "quota", "limit")
KEYS = {"counter": 1, "quota": 100, "meter": 100, "limit": 1}
# A month's CPU time against SQLite. A meter is a quota whose counts have the details of a call.
MONTH_GOALS = {"counter": "0.6 or less", "quota": "0.6 or less", "meter": "1.2 or less", "limit": "1 or less"}
DAY_S = 86400
# So many events fill about four segments of 1 MiB.
EVENTS_PER_DAY = {"counter": 24000, "quota": 10000, "limit": 18000}
RUNS = 10  # of a command that takes milliseconds, in each round


def write_month(kind: str, events: int, *shape: int) -> str:
    """Return a new state directory whose log has that many events. `shape` is its days, and a segment's MiB."""
    state = new_folder(f"month-{kind}-{events}")
    # A year takes minutes, which is too close to the usual time limit.
    subprocess.run([os.path.join(BIN, "bench_export"), "--write", kind, *map(str, (events, *shape))], cwd=state,
                   check=True, preexec_fn=die_with_parent)
    return state


def measure(programs: str, state: str, words: str, column: str, expected: int) -> dict:
    """Run tallyctl, and return what it has used. The column of its output must add up to `expected`."""
    used = run_tallyctl(SimpleNamespace(programs=programs, state=state), *words.split(), "--format", "csv", keep=True)
    total = sum(int(row[column]) for row in csv.DictReader(used["output"].decode().splitlines()))
    if total != expected:
        raise Failed(f"tallyctl {words}: {column} adds up to {total} instead of {expected}")
    return used


def expectation(kind: str, events: int) -> tuple[str, int]:
    """Return the column of a report that counts the events, and its sum."""
    return ("calls", events // 2) if kind == "limit" else ("amount", events)


# A month

def write_table(kind: str, events: int) -> str:
    """Return a new SQLite database with a row for each event."""
    path = os.path.join(new_folder(f"sqlite-{kind}"), "events.db")
    start_ms = (int(time.time()) - 31 * DAY_S) * 1000
    with contextlib.closing(sqlite3.connect(path)) as database, database:
        database.execute("CREATE TABLE events (time_ms INTEGER, name TEXT, key TEXT, amount INTEGER)")
        database.executemany("INSERT INTO events VALUES (?, 'calls', ?, 1)",
                             ((start_ms + i * 31 * DAY_S * 1000 // events, str(200 + i % KEYS[kind]))
                              for i in range(events)))
        database.execute("CREATE INDEX by_name ON events (name, time_ms)")
    return path


def group_in_sqlite(path: str, events: int) -> float:
    """Return the CPU time that SQLite takes to group the rows by local day and key, as a report does."""
    started = time.thread_time()
    with contextlib.closing(sqlite3.connect(path)) as database:
        rows = database.execute("SELECT date(time_ms / 1000, 'unixepoch', 'localtime') AS day, key, sum(amount) "
                                "FROM events WHERE name = 'calls' GROUP BY day, key").fetchall()
    used = time.thread_time() - started
    if sum(amount for *_, amount in rows) != events:
        raise Failed("SQLite's rows do not add up")
    return used


def reports(report: Report, settings) -> None:
    large = settings.lines or (1000000 if settings.full else 2000)
    for kind, goal in MONTH_GOALS.items():
        states = {events: write_month(kind, events) for events in (large // 10, large)}
        table = write_table(kind, large)
        used: dict[tuple, Series] = collections.defaultdict(Series)
        for number in range(settings.rounds):
            report.say(f"report of a {kind}, round {number + 1} of {settings.rounds}")
            used["SQLite", large, "CPU time"].add(group_in_sqlite(table, large))
            for build, programs in settings.builds:
                for events, state in states.items():
                    figures = measure(programs, state, "report calls", *expectation(kind, events))
                    for figure in "CPU time", "peak memory":
                        used[build, events, figure].add(figures[figure])
        what = f"report of a {kind}, {large:,} events"
        cpu, memory = used["own", large, "CPU time"], used["own", large, "peak memory"]
        report.row("reports", f"{what}: CPU time", cpu, used["SQLite", large, "CPU time"], "SQLite:",
                   goal, "s")
        report.row("reports", f"{what}: peak memory", memory, used["own", large // 10, "peak memory"],
                   f"{large // 10:,}:", "about 1", "MiB")
        if settings.baseline:
            for figure, unit in ("CPU time", "s"), ("peak memory", "MiB"):
                report.row("reports", f"{what}: {figure}", used["own", large, figure], used["baseline", large, figure],
                           "baseline:", "1 or less", unit)
        for folder in *states.values(), os.path.dirname(table):
            shutil.rmtree(folder)


# One day of a year

@contextlib.contextmanager
def node_with_history(kind: str, days: int) -> Iterator[Node]:
    """Runs a node whose log ends at the last midnight in UTC."""
    state = write_month(kind, days * EVENTS_PER_DAY[kind], days, 1)
    os.chmod(state, 0o700)
    node = Node(new_folder(f"node-{days}"), state=state, workers=1,
                log="segment-size = 1m\nkeep-time = 400d\nkeep-size = 100g")
    try:
        node.launch().wait_log("ready: serving FastAGI", 60)
        yield node
    finally:
        node.close()
        shutil.rmtree(state)


def day_query(kind: str, days_ago: int) -> tuple[str, str, int]:
    """Return the words of a day's report, and the column that must have a certain sum."""
    start = (int(time.time()) // DAY_S - days_ago) * DAY_S
    return (f"report calls --utc --since @{start} --until @{start + DAY_S}", *expectation(kind, EVENTS_PER_DAY[kind]))


def repeat(node: Node, words: str) -> tuple[float, list[dict]]:
    """Return the mean CPU time of a command in milliseconds, and its rows."""
    before = resource.getrusage(resource.RUSAGE_CHILDREN)
    # With a preexec_fn, each run would also pay for a copy of this process.
    for _ in range(RUNS):
        output = subprocess.run([TALLYCTL, "-d", node.state, *words.split(), "--format", "csv"], check=True,
                                stdout=subprocess.PIPE, text=True).stdout
    after = resource.getrusage(resource.RUSAGE_CHILDREN)
    used = after.ru_utime + after.ru_stime - before.ru_utime - before.ru_stime
    return used * 1000 / RUNS, list(csv.DictReader(output.splitlines()))


def mean_cpu_ms(node: Node, words: str, column: str, expected: int) -> float:
    used, rows = repeat(node, words)
    if sum(int(row[column]) for row in rows) != expected:
        raise Failed(f"tallyctl {words}: {column} does not add up to {expected}")
    return used


def last_events_cpu_ms(node: Node) -> float:
    used, rows = repeat(node, "log --all --limit 20")
    if len(rows) != 20:
        raise Failed("tallyctl log --all --limit 20 did not print 20 rows")
    return used


def year(report: Report, settings) -> None:
    days = 365 if settings.full else 2
    for kind in KINDS:
        avoid_midnight(1800 if settings.full else 180, timezone.utc)
        used: dict[tuple, Series] = collections.defaultdict(Series)
        with node_with_history(kind, 1) as alone, node_with_history(kind, days) as whole:
            for number in range(settings.rounds):
                report.say(f"a day of a {kind}, round {number + 1} of {settings.rounds}")
                for name, node in ("alone", alone), ("whole", whole):
                    used[name, "yesterday"].add(mean_cpu_ms(node, *day_query(kind, 1)))
                    used[name, "last"].add(last_events_cpu_ms(node))
                used["whole", "old"].add(mean_cpu_ms(whole, *day_query(kind, days // 2 + 1)))
        for what, figure, base, goal in (("report of yesterday", "yesterday", "yesterday", "2 or less"),
                                         ("last 20 events", "last", "last", "2 or less"),
                                         ("report of the middle day", "old", "yesterday", "2 or less")):
            report.row("year", f"{what}, in {days} days of a {kind}: CPU time", used["whole", figure],
                       used["alone", base], "one day alone:", goal, "ms")
