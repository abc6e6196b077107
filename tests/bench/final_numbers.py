"""FINAL numbers: three nodes that share an etcd of three members, beside a bare client that asks the same etcd.

The bare client (bare_etcd.c) does what three nodes need etcd for, and no more. Each of three clients has one
transaction under way, which claims numbers for all counts that a node has outstanding. A node also syncs them, tells
its peers, and logs their numbers before it answers.
"""

import os
import shutil
import subprocess

from figures import Series
from processes import Failed, begin, die_with_parent, end, output
from replication import CONNECTIONS, Cluster, rate
from rivals import BENCH_IPC, new_folder
from harness import BIN, eventually, free_port, run

MEMBERS = 3
GOAL_RATE, GOAL_DELAY = "0.70 or more", "1.50 or less"


def missing():
    """Why there is no etcd, or None."""
    for program in ("etcd", "etcdctl"):
        if not shutil.which(program):
            return f"{program} is not installed (Debian's etcd-server and etcd-client)"
    return None


class Etcd:
    """Three members on loopback, which sync what they write."""

    def __init__(self):
        self.folder = new_folder("etcd")
        ports = [free_port(2) for _ in range(MEMBERS)]
        self.urls = [f"http://127.0.0.1:{port}" for port in ports]
        self._peers = [f"http://127.0.0.1:{port + 1}" for port in ports]
        self._processes = []

    def __enter__(self):
        everybody = ",".join(f"m{i}={peer}" for i, peer in enumerate(self._peers))
        for i, (url, peer) in enumerate(zip(self.urls, self._peers)):
            with open(os.path.join(self.folder, f"m{i}.log"), "wb") as log:
                self._processes.append(subprocess.Popen(
                    ["etcd", f"--name=m{i}", f"--data-dir={self.folder}/m{i}", f"--listen-client-urls={url}",
                     f"--advertise-client-urls={url}", f"--listen-peer-urls={peer}",
                     f"--initial-advertise-peer-urls={peer}", f"--initial-cluster={everybody}"],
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
        """For tally.conf."""
        return "[etcd]\n" + "".join(f"endpoint = {url}\n" for url in self.urls)


def counts(cluster, each, seconds):
    """So many counts outstanding at each node, all of them answered with FINAL numbers."""
    results = output([begin(BENCH_IPC, "load", "--connections", CONNECTIONS, "--each", each // CONNECTIONS, "--seconds",
                            seconds, folder) for folder in cluster.folders()])
    if any(result["finals"] != result["counts"] for result in results):
        raise Failed(f"not all numbers were FINAL: {results}")
    return results


def bare(etcd, each, seconds):
    return output([begin(os.path.join(BIN, "bare_etcd"), "--clients", MEMBERS, "--batch", each, "--seconds", seconds,
                         etcd.urls[0])])


def delay(results):
    """The median of several programs' answers, in ms: they have about as many each."""
    return sum(result["p50_us"] for result in results) / len(results) / 1000


def finals(report, settings):
    if why := missing():
        report.note(f"rows of FINAL numbers are left out: {why}")
        return
    with Etcd() as etcd, Cluster(MEMBERS, etcd.section()) as cluster:
        for member in cluster.members:
            eventually(lambda m=member: m.status()["numbers"] == "FINAL", 30, f"{member.name} gives FINAL numbers")
        for outstanding in (64, 512):
            rows(report, settings, etcd, cluster, outstanding)


def rows(report, settings, etcd, cluster, outstanding):
    each = outstanding // MEMBERS // CONNECTIONS * CONNECTIONS
    rates, delays = (Series(), Series()), (Series(), Series())
    for number in range(settings.rounds):
        report.say(f"FINAL numbers, {outstanding} outstanding, round {number + 1} of {settings.rounds}")
        for whose, results in enumerate((counts(cluster, each, settings.seconds), bare(etcd, each, settings.seconds))):
            rates[whose].add(rate(results))
            delays[whose].add(delay(results))
    what = f"three nodes with etcd, {outstanding} outstanding in all"
    report.row("finals", f"{what}: FINAL counts/s", *rates, "bare client", GOAL_RATE)
    report.row("finals", f"{what}: p50", *delays, "bare client", GOAL_DELAY, "ms")
