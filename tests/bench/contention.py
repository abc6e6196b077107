"""Benchmark for compare-and-set: clients of three nodes increment one note, optionally beside another build."""

import collections

from figures import Series
from processes import Failed
from replication import Cluster
from support.contended_note import CLIENTS, increment_concurrently
from support.harness import BIN

# Builds that answer UNKNOWN under contention apply fewer increments, so the time per applied increment is shown too.
ROWS = (("until all finish", "ms"), ("per applied increment", "ms"), ("per FINAL increment", "ms"),
        ("PROVISIONAL or UNKNOWN", "%"), ("missing from the value", "%"))


def measure(programs: str, times: int, late_fails: bool) -> tuple:
    """Run one round on a new cluster, and return a value for each of ROWS."""
    cluster, wanted = Cluster(3), CLIENTS * times
    for member in cluster.members:
        member.programs = programs
    with cluster:
        elapsed_s, statuses, values = increment_concurrently(cluster.members, "balance", times, late_fails)
    value = max(values)
    if programs == BIN and (len(values) > 1 or not statuses["FINAL"] <= value <= wanted):
        raise Failed(f"the nodes read {values} after {dict(statuses)}")
    return (1000 * elapsed_s, 1000 * elapsed_s / value, 1000 * elapsed_s / max(1, statuses["FINAL"]),
            100 * (1 - statuses["FINAL"] / wanted), 100 * (1 - value / wanted))


def contention(report, settings) -> None:
    times = max(1, round(30 * settings.seconds))
    builds = settings.builds
    for late_fails, options in ((False, "`if=`"), (True, "`if=` and `late=fail`")):
        series = collections.defaultdict(Series)
        for number in range(settings.rounds):
            report.say(f"increments with {options}, round {number + 1} of {settings.rounds}")
            for build, programs in reversed(builds) if number % 2 else builds:
                for (what, _), value in zip(ROWS, measure(programs, times, late_fails)):
                    series[build, what].add(value)
        for what, unit in ROWS:
            report.row("contention", f"{CLIENTS} clients, {times} increments each with {options}: {what}",
                       series["own", what], series["baseline", what], "other build", unit=unit)
