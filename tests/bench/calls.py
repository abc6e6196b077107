"""Calls through FastAGI: how many a second, at what cost in CPU, how many may arrive, and what one that waits takes."""

import collections
import contextlib
import os
import resource
import time

from counts import floor_round
from figures import Series
from processes import Failed, begin, end, output, resident_kib
from rivals import Bare, Tally, call_load, milliseconds, warm_up
from support.harness import eventually

EXITS = (0, 1, 4)  # agicall's, with calls that failed among them
SERVERS = (Bare, Tally)
FEW = 16     # calls at a time: so few wait for the disk rather than for the CPU
SYNCS = 1.5  # that a call may take longer than at the bare server, which has none


def one_round(server_of, at_once, seconds):
    with server_of(0) as server:
        warm_up(server)
        used = server.cpu()
        result = output([call_load(server, "--concurrency", at_once, "--duration", milliseconds(seconds))], EXITS)[0]
        used = server.cpu() - used
    return result, 1e6 * used / max(1, result["calls"])


def closed_loop(report, settings):
    """`hits` with wait 0, so many calls at a time. Beside them the disk: a sync is one record at a time at the floor."""
    data = report.data.setdefault("calls", [])

    class Baseline(Tally):
        name = "other build"

        def __init__(self, wait_ms: int):
            super().__init__(wait_ms, programs=settings.baseline)

    servers = (*SERVERS, Baseline) if settings.baseline else SERVERS
    for at_once in (1, 4, 8, 16, 64, 512):
        rate, cpu, p50, p99 = (collections.defaultdict(Series) for _ in range(4))
        sync = Series()
        for number in range(settings.rounds):
            report.say(f"hits, {at_once} at a time, round {number + 1} of {settings.rounds}")
            sync.add(floor_round(1, settings.seconds / 3)["p50_us"])
            for server_of in reversed(servers) if number % 2 else servers:
                result, us = one_round(server_of, at_once, settings.seconds)
                if result["failed"]:
                    report.note(f"{server_of.name}, {at_once} at a time: {result['failed']} of "
                                f"{result['calls']} calls failed: {result['failures']}")
                rate[server_of].add(result["rate"])
                cpu[server_of].add(us)
                p50[server_of].add(result["latency_us"]["whole_call"]["p50"])
                p99[server_of].add(result["latency_us"]["whole_call"]["p99"])
        what, few = f"`hits`, wait 0, {at_once} at a time", at_once <= FEW
        if few:
            bound = Series(call + SYNCS * us for call, us in zip(p50[Bare].values, sync.values))
            report.row("calls", f"{what}: p50 of a call", p50[Tally], bound, f"bare + {SYNCS} syncs", "1.00 or less",
                       "µs")
        report.row("calls", f"{what}: p50 of a call", p50[Tally], p50[Bare], "bare", "", "µs")
        report.row("calls", f"{what}: p99 of a call", p99[Tally], p99[Bare], "bare", "", "µs")
        report.row("calls", f"{what}: calls/s", rate[Tally], rate[Bare], "bare")
        report.row("calls", f"{what}: CPU per call", cpu[Tally], cpu[Bare], "bare", "1.30 or less" if at_once == 64
                   else "", "µs")
        if settings.baseline:
            for measure, series, unit in (("p50 of a call", p50, "µs"), ("p99 of a call", p99, "µs"),
                                          ("calls/s", rate, ""), ("CPU per call", cpu, "µs")):
                report.row("calls", f"{what}: {measure}", series[Tally], series[Baseline], Baseline.name, unit=unit)
        for server_of in SERVERS:
            data.append({"server": server_of.name, "at_once": at_once, "rate": rate[server_of].median(),
                         "p50_us": p50[server_of].median(), "p99_us": p99[server_of].median()})
    single_calls_when_saturated(report, settings, servers)


def single_calls_when_saturated(report, settings, servers) -> None:
    """Measure one call at a time beside a busy loop on every CPU, as on a busy PBX."""
    p50 = collections.defaultdict(Series)
    with contextlib.ExitStack() as loops:
        for cpu in os.sched_getaffinity(0):
            loops.callback(end, begin("taskset", "--cpu-list", cpu, "sh", "-c", "while :; do :; done"))
        for number in range(settings.rounds):
            report.say(f"hits on a saturated machine, round {number + 1} of {settings.rounds}")
            for server_of in reversed(servers) if number % 2 else servers:
                result, _ = one_round(server_of, 1, 2 * settings.seconds)
                p50[server_of].add(result["latency_us"]["whole_call"]["p50"])
    for other in servers:
        if other is not Tally:
            report.row("calls", "`hits`, wait 0, one at a time, with all CPUs busy: p50 of a call", p50[Tally],
                       p50[other], other.name, unit="µs")


# The highest arrival rate

LATE_US = 1100000  # a second's wait, and 100 ms
GENERATORS = 2     # one has no descriptors for what arrives in a second


def holds(server, rate, seconds):
    """Whether calls that arrive at this rate are all served, and in time. One disturbance does not settle it."""
    return any(held(server, rate, seconds) for _ in range(2))


def held(server, rate, seconds):
    loads = [call_load(server, "--rate", rate / GENERATORS, "--duration", milliseconds(seconds), "--timeout", "5s")
             for _ in range(GENERATORS)]
    results = output(loads, EXITS)
    return all(r["failed"] == 0 and r["latency_us"]["whole_call"]["p99"] < LATE_US for r in results)


def highest_rate(server_of, settings, start):
    """Double while it holds, then halve the step; then hold it for the full time, or a little less of it."""
    with server_of(1000) as server:
        good, step = 0, start
        while good < 10 * start and holds(server, good + step, settings.probe_seconds):
            good += step
            step = good
        while step > max(start / 8, good / 16):
            step /= 2
            if holds(server, good + step, settings.probe_seconds):
                good += step
        while good >= start / 8:
            if holds(server, good, settings.hold_seconds):
                return good
            good *= 0.95
    return 0


def arrivals(report, settings):
    rate = {Bare: Series(), Tally: Series()}
    for number in range(settings.few_rounds):
        for server_of in SERVERS:
            report.say(f"highest arrival rate of {server_of.name}, round {number + 1} of {settings.few_rounds}")
            rate[server_of].add(highest_rate(server_of, settings, 2000))
    report.row("arrivals", f"`hits`, wait 1 s: calls/s that may arrive for {settings.hold_seconds} s, none failed, "
               "p99 below 1.1 s", rate[Tally], rate[Bare], "bare", "0.80 or more")


# Memory

WAIT_MS = 300 * 1000  # longer than it takes for all to come


def most_calls():
    """Return how many calls have a port each, and fit into one process, which may accept nearly all of them."""
    with open("/proc/sys/net/ipv4/ip_local_port_range", encoding="ascii") as file:
        first, last = (int(word) for word in file.read().split())
    return int(0.9 * min(resource.getrlimit(resource.RLIMIT_NOFILE)[1], last - first) // 1000 * 1000)


def memory_at(server, calls):
    """Resident KiB of all its processes with so many calls waiting."""
    loads = []
    pids = server.processes()
    try:
        if calls:
            loads = [call_load(server, "--concurrency", calls // GENERATORS, "--calls", calls // GENERATORS,
                               "--timeout", "600s")
                     for _ in range(GENERATORS)]
            eventually(lambda: open_calls(server) >= calls, 60, f"{calls} calls wait")
            time.sleep(0.5)  # until those that came last have said what they want
        return resident_kib(pids)
    finally:
        for load in loads:
            end(load)
        if loads:
            eventually(lambda: open_calls(server) == 0, 60, "all calls are gone")


def open_calls(server):
    """Return the number of FastAGI connections that the server has accepted and not yet closed.

    The kernel's table is not a snapshot and may omit a row while other sockets come and go, so poll this.
    """
    listening, no_descriptor = "0A", "0"
    with open("/proc/net/tcp", encoding="ascii") as file:
        rows = (line.split() for line in file)
        return len({inode for _, local, _, state, _, _, _, _, _, inode, *_ in rows
                    if local.endswith(f":{server.port:04X}") and state != listening and inode != no_descriptor})


def memory(report, settings):
    loads = [0, 2000] + ([10000, most_calls()] if settings.full else [])
    data = report.data.setdefault("memory", [])
    kib = {server_of: {calls: Series() for calls in loads} for server_of in SERVERS}
    for number in range(settings.few_rounds):
        for server_of in SERVERS:
            for calls in loads:
                report.say(f"memory of {server_of.name} with {calls:,} calls, round {number + 1}")
                try:
                    with server_of(WAIT_MS) as server:
                        kib[server_of][calls].add(memory_at(server, calls))
                except AssertionError as error:
                    raise Failed(f"{server_of.name}: {error}") from None
    for calls in loads:
        each = {s: Series((a - b) / calls for a, b in zip(kib[s][calls].values, kib[s][0].values)) if calls
                else Series(value / 1024 for value in kib[s][0].values) for s in SERVERS}
        if calls:
            report.row("memory", f"resident memory per call, {calls:,} waiting", each[Tally], each[Bare], "bare",
                       "1.00 KiB", "KiB")
        else:
            report.row("memory", "resident memory of the idle node", each[Tally], each[Bare], "bare",
                       "below 40 MiB", "MiB")
        for server_of in SERVERS:
            data.append({"server": server_of.name, "calls": calls, "kib": kib[server_of][calls].median()})
