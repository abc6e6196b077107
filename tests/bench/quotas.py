"""Benchmark for quotas: the CPU time and memory of a hot key, and the cost of a long listing and of rolling windows."""

import os
import subprocess

from support.api_client import Program
from figures import Series
from imports import run_tallyctl
from processes import Failed
from support.harness import BIN, avoid_midnight
from rivals import Tally
from rolling_quotas import rolling_quotas

OUTSTANDING = 200


def count(node: Tally, counts: int, keys: int) -> None:
    with Program(os.path.join(node.state, "ipc", "control")) as program:
        for first in range(0, counts, OUTSTANDING):
            for number in range(first, first + OUTSTANDING):
                program.begin({"do": "count", "counter": "bench", "of": f"key-{number % keys}", "id": f"count-{number}",
                               "max": counts, "per": "month"})
            for _ in range(OUTSTANDING):
                response = program.answer()[1]
                assert response["status"] == "FINAL", response


def cpu_per_count(counts: int, keys: int) -> float:
    """Return the node's CPU time for one count, in µs, if the counts are spread over `keys` keys."""
    with Tally() as node:
        before = node.cpu()
        count(node, counts, keys)
        return (node.cpu() - before) / counts * 1e6


def listing_cpu(keys: int) -> float:
    """Return the node's CPU time for listing a quota with `keys` keys, in ms."""
    avoid_midnight(60)  # The quota resets with the month.
    with Tally() as node:
        count(node, keys, keys)
        before = node.cpu()
        if (lines := run_tallyctl(node, "quotas", "bench")["lines"]) != keys:
            raise Failed(f"the listing of {keys} quota keys has {lines} lines")
        return (node.cpu() - before) * 1000


def listings(report, settings) -> None:
    keys = 100000 if settings.full else 2000
    short, long = Series(), Series()
    for number in range(settings.rounds):
        report.say(f"listing quota keys, round {number + 1} of {settings.rounds}")
        short.add(listing_cpu(keys // 10))
        long.add(listing_cpu(keys))
    report.row("quotas", f"listing {keys:,} quota keys: the node's CPU time", long, short, "a tenth:", "12 or less",
               "ms")


def quotas(report, settings) -> None:
    counts = 200000 if settings.full else 10000
    hot, many = Series(), Series()
    for number in range(settings.rounds):
        report.say(f"one quota key and many, round {number + 1} of {settings.rounds}")
        hot.add(cpu_per_count(counts, 1))
        many.add(cpu_per_count(counts, counts))
    report.row("quotas", "counts of one quota key: CPU time for each", hot, many, "many keys", "1.30 or less", "µs")
    listings(report, settings)
    rolling_quotas(report, settings)

    counts = 1000000 if settings.full else 20000
    recent, expired = subprocess.run([os.path.join(BIN, "bench_quota_size"), str(counts)], capture_output=True,
                                     check=True).stdout.split()
    report.row("quotas", f"{counts:,} counts of one quota key: memory", Series([int(recent) / 2**20]), unit="MiB")
    report.row("quotas", "the same after their ids have expired", Series([int(expired) / 2**20]), goal="below 1 MiB",
               unit="MiB")
