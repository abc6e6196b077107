"""Benchmark: FINAL numbers from three nodes sharing a three-member etcd, compared with a bare client of that etcd.

The baseline (bare_etcd.c) does only the etcd work that three nodes need: each of its three clients keeps one
transaction in flight, which claims numbers for all of a node's outstanding counts. A real node also syncs the counts to
disk, sends them to its peers, and logs their numbers before it responds."""

import contextlib
import os
import shutil

from figures import Series
from processes import Failed, begin, output
from replication import CONNECTIONS, Cluster, rate
from rivals import BENCH_IPC, new_folder
from support.etcd import PROGRAMS, three_members
from support.harness import BIN, eventually

MEMBERS = 3
GOAL_RATE, GOAL_LATENCY = "0.70 or more", "1.50 or less"


def missing():
    """Return the reason why etcd cannot run here, or None if it can."""
    for program in PROGRAMS:
        if not shutil.which(program):
            return f"{program} is not installed (Debian's etcd-server, etcd-client and openssl)"
    return None


@contextlib.contextmanager
def etcd_cluster():
    """Run a three-member etcd cluster on loopback, with fsync enabled. Yield its members."""
    with contextlib.ExitStack() as stack:
        folder = new_folder("etcd")
        stack.callback(shutil.rmtree, folder, ignore_errors=True)
        members = three_members(folder, fsync=True)
        for member in members:
            # At the default of 1 s, one slow sync causes an election, which fails the baseline's transactions.
            member.settings["election-timeout"] = 5000
            stack.callback(member.kill)
            member.launch()
        for member in members:
            member.wait_serving()
        yield members


def etcd_section(members):
    """The long `wait` makes a stall show as latency, and not as PROVISIONAL numbers."""
    return "[etcd]\nwait = 9s\n" + "".join(f"endpoint = {member.url}\n" for member in members)


def run_nodes(cluster, each, seconds):
    """Keep `each` counts outstanding on every node, and return the results. Fail unless all numbers are FINAL."""
    results = output([begin(BENCH_IPC, "load", "--connections", CONNECTIONS, "--each", each // CONNECTIONS, "--seconds",
                            seconds, folder) for folder in cluster.folders()])
    if any(result["finals"] != result["counts"] for result in results):
        raise Failed(f"not all numbers were FINAL: {results}")
    return results


def run_baseline(etcd, each, seconds):
    return output([begin(os.path.join(BIN, "bare_etcd"), "--clients", MEMBERS, "--batch", each, "--seconds", seconds,
                         etcd[0].url)])


def latency_ms(results):
    """Return the mean of the load generators' median latencies, in ms. They all have about equally many samples."""
    return sum(result["p50_us"] for result in results) / len(results) / 1000


def finals(report, settings):
    if why := missing():
        report.note(f"rows of FINAL numbers are left out: {why}")
        return
    with etcd_cluster() as etcd, Cluster(MEMBERS, etcd_section(etcd)) as cluster:
        for member in cluster.members:
            eventually(lambda m=member: m.status()["numbers"] == "FINAL", 30, f"{member.name} gives FINAL numbers")
        for outstanding in (64, 512):
            report_rows(report, settings, etcd, cluster, outstanding)


def report_rows(report, settings, etcd, cluster, outstanding):
    each = outstanding // MEMBERS // CONNECTIONS * CONNECTIONS
    rates, latencies = (Series(), Series()), (Series(), Series())
    for number in range(settings.rounds):
        report.say(f"FINAL numbers, {outstanding} outstanding, round {number + 1} of {settings.rounds}")
        for index, results in enumerate((run_nodes(cluster, each, settings.seconds),
                                         run_baseline(etcd, each, settings.seconds))):
            rates[index].add(rate(results))
            latencies[index].add(latency_ms(results))
    what = f"three nodes with etcd, {outstanding} outstanding in all"
    report.row("finals", f"{what}: FINAL counts/s", *rates, "bare client", GOAL_RATE)
    report.row("finals", f"{what}: p50", *latencies, "bare client", GOAL_LATENCY, "ms")
