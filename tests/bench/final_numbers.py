"""Benchmark: FINAL numbers from three nodes sharing a three-member etcd, compared with a bare client of that etcd.

The baseline (bare_etcd.c) does only the etcd work that three nodes need: each of its three clients keeps one
transaction in flight, which claims numbers for all of a node's outstanding counts. A real node also syncs the counts to
disk, sends them to its peers, and logs their numbers before it responds."""

import os
import shutil
import subprocess

from figures import Series
from processes import Failed, begin, die_with_parent, end, output
from replication import CONNECTIONS, Cluster, rate
from rivals import BENCH_IPC, new_folder
from support.harness import BIN, eventually, free_port, run

MEMBERS = 3
GOAL_RATE, GOAL_LATENCY = "0.70 or more", "1.50 or less"


def missing():
    """Return the reason why etcd cannot run here, or None if it can."""
    for program in ("etcd", "etcdctl"):
        if not shutil.which(program):
            return f"{program} is not installed (Debian's etcd-server and etcd-client)"
    return None


class Etcd:
    """A three-member etcd cluster on loopback, with fsync enabled."""

    def __init__(self):
        self.folder = new_folder("etcd")
        ports = [free_port(2) for _ in range(MEMBERS)]
        self.urls = [f"http://127.0.0.1:{port}" for port in ports]
        self._peers = [f"http://127.0.0.1:{port + 1}" for port in ports]
        self._processes = []

    def __enter__(self):
        initial_cluster = ",".join(f"m{i}={peer}" for i, peer in enumerate(self._peers))
        for i, (url, peer) in enumerate(zip(self.urls, self._peers)):
            with open(os.path.join(self.folder, f"m{i}.log"), "wb") as log:
                self._processes.append(subprocess.Popen(
                    ["etcd", f"--name=m{i}", f"--data-dir={self.folder}/m{i}", f"--listen-client-urls={url}",
                     f"--advertise-client-urls={url}", f"--listen-peer-urls={peer}",
                     f"--initial-advertise-peer-urls={peer}", f"--initial-cluster={initial_cluster}"],
                    stdin=subprocess.DEVNULL, stdout=log, stderr=log, env={"PATH": os.environ["PATH"]},
                    start_new_session=True, preexec_fn=die_with_parent))
        health = ["etcdctl", f"--endpoints={','.join(self.urls)}", "endpoint", "health"]
        eventually(lambda: run(*health, check=False).returncode == 0, 30, "etcd serves")
        return self

    def __exit__(self, *_):
        for process in self._processes:
            end(process)
        shutil.rmtree(self.folder, ignore_errors=True)

    def section(self):
        """Return the [etcd] section of tally.conf for this cluster."""
        return "[etcd]\n" + "".join(f"endpoint = {url}\n" for url in self.urls)


def run_nodes(cluster, each, seconds):
    """Keep `each` counts outstanding on every node, and return the results. Fail unless all numbers are FINAL."""
    results = output([begin(BENCH_IPC, "load", "--connections", CONNECTIONS, "--each", each // CONNECTIONS, "--seconds",
                            seconds, folder) for folder in cluster.folders()])
    if any(result["finals"] != result["counts"] for result in results):
        raise Failed(f"not all numbers were FINAL: {results}")
    return results


def run_baseline(etcd, each, seconds):
    return output([begin(os.path.join(BIN, "bare_etcd"), "--clients", MEMBERS, "--batch", each, "--seconds", seconds,
                         etcd.urls[0])])


def latency_ms(results):
    """Return the mean of the load generators' median latencies, in ms. They all have about equally many samples."""
    return sum(result["p50_us"] for result in results) / len(results) / 1000


def finals(report, settings):
    if why := missing():
        report.note(f"rows of FINAL numbers are left out: {why}")
        return
    with Etcd() as etcd, Cluster(MEMBERS, etcd.section()) as cluster:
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
